"""Lines without a credential that look as if they had one."""

import base64
import hashlib
import random
from collections.abc import Iterator


def harmless(chance: random.Random) -> Iterator[str]:
    """Lines without a secret that look as if they had one."""

    def hexadecimal(size: int) -> str:
        return chance.randbytes(size).hex()

    def base(size: int) -> str:
        return base64.b64encode(chance.randbytes(size)).decode()

    yield from _CODE.strip().splitlines()
    for _ in range(20):
        request = f"{hexadecimal(4)}-{hexadecimal(2)}-4{hexadecimal(2)[1:]}-a{hexadecimal(2)[1:]}-{hexadecimal(6)}"
        yield f"request_id: {request}"
        yield f'"trace": "{request}",'
        yield f"commit {hexadecimal(20)}"
        yield f"{hexadecimal(32)}  package-1.2.3.tar.gz"
        yield f"sha256: {hexadecimal(32)}"
        yield f"    --hash=sha256:{hexadecimal(32)} \\"
        yield f'      "integrity": "sha512-{base(64)}",'
        yield f'checksum = "{hexadecimal(32)}"'
        yield f'    {{file = "a-1.0-py3-none-any.whl", hash = "sha256:{hexadecimal(32)}"}},'
        yield f"background: url(data:image/png;base64,iVBORw0KGgo{base(60)})"
        yield f'<img src="data:image/png;base64,{base(90)}"/>'
        yield f"ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAI{base(33)[:43]} me@host"
        yield f'public_key = "{base(32)}"'
        yield f"image: registry.example.org/app@sha256:{hexadecimal(32)}"
        yield f"etag: {hexadecimal(16)}"
        yield f"key_fingerprint = {hexadecimal(20)}"
        yield f'"fingerprint_key": "{hexadecimal(8)}",'
        yield f"color: #{hexadecimal(3)}; content: '{chr(92)}{hexadecimal(2)}';"
        yield f"revision={hashlib.sha1(chance.randbytes(4)).hexdigest()}"
        yield f'md5sum = "{hexadecimal(16)}"'
        yield f"    password: AgB{base(540)}"  # of a SealedSecret
        yield f"db_password: ENC[AES256_GCM,data:{base(20)},iv:{base(32)},tag:{base(16)},type:str]"
        yield f"password_hash = $2b$12${base(39)[:52].replace('+', '.')}"
        yield f"github.com/acme/auth v1.4.0 h1:{base(32)}"
        yield f"X-Amz-Signature={hexadecimal(32)}"


_CODE = r"""
password = get_password()
password = getpass.getpass("Password: ")
token: str
token: str = field(default_factory=str)
passwordField
def login(user: str, password: str) -> Token:
const passwordField = document.getElementById("password-field-1");
if (token === expectedToken2) { return; }
self.api_key = api_key
api_key = os.environ["API_KEY"]
apiKey: process.env.API_KEY1,
api_key = settings.SERVICE_API_KEY_V2
password = "changeme"
password: ${DB_PASSWORD}
password: {{ vault_db_password }}
password: <your-password-here>
secret: '${{ secrets.DEPLOY_TOKEN }}'
API_KEY=your-api-key-here-1234
API_KEY=xxxxxxxxxxxxxxxxxxxxxxxx
STRIPE_KEY=sk_test_xxxxxxxxxxxxxxxxxxxxxxxx
aws_access_key_id = AKIAIOSFODNN7EXAMPLE
aws_secret_access_key = wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY
stripe.api_key = "sk_test_4eC39HqLyjWDarjtT1zdp7dc"
Authorization: Bearer <token>
Authorization: Basic QWxhZGRpbjpvcGVuIHNlc2FtZQ==
token = "ghp_EXAMPLEEXAMPLEEXAMPLEEXAMPLEEXAMPLE1"
password_hash = hash_password(password1)
PASSWORD_MIN_LENGTH=12
PASSWORD_FILE=/run/secrets/db_password_1
TOKEN_URL=https://auth.example.org/oauth2/token
token_ttl: 3600000000
"forgot_password": "Passwort vergessen? Hier 2x klicken",
"password.label": "Kennwort-Eingabe-2",
"token_type": "urn:ietf:params:oauth:token-type:jwt2",
max_tokens: 4096
tokenizer = "bert-base-uncased-v2"
key = "primary_key_column_1"
sort_key = "created_at_2024"
cache_key = f"user:{user_id}:v2"
validKeyChars = "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
class AccessTokenV2Serializer(TokenSerializer):
from .tokens import AccessToken2, RefreshToken2
o.keySelector=n,o.haKey=!1,o.key13="Enter",e.tokens=[];
secretName: app-secret-v1
existingSecret: "database-credentials-2"
credentialsId: 'deploy-user-prod-1'
arn:aws:secretsmanager:us-west-2:123456789012:secret:MyTestDatabaseSecret-a1b2c3
http://user:password@example.com/path
postgres://user:pass@localhost:5432/db
private_key: x25519.X25519PrivateKey
"password": "fw://com.example.app/password"
password: op://vault/item/password1
password: ENC[AES256_GCM,data:p673w1,iv:YY2,tag:UQ3,type:str]
DATABRICKS_TOKEN=dapi123456789012345678a9bc01234defg5
"token3": "xoxp-1234-1234-1234-4ddbc191d40ee098cbaae6f3523ada2d"
<add key="ClearTextPassword" value="33f!!lloppa" />
<assemblyIdentity name="VC90.CRT" publicKeyToken="1fc8b3b9a1e18e3b"/>
seed = 3562050283508273023
Authorization: AWS4-HMAC-SHA256
resource[property_key] = s3_uri_value
aws list-tables --starting-token abCDeFGhiJKlmnOPqrSTuvwxYZ1aBCdEFghijK7LM51nOpqRSTuv3WxY3ZabC5dEFGhI2Jk3LmnoPQ6RST9
curl -u user:password https://api.example.com
curl -u "$USER:$PASSWORD" https://api.acme.dev
mysql -u root -pPASSWORD shop
mysql -u root -p shop
sshpass -p "$SSHPASS" ssh app@host
docker login -u app -p $DOCKER_PASSWORD registry.acme.dev
echo "$TOKEN" | docker login -u bot --password-stdin
docker run -p 8080:8080 --name web nginx:1.27
const key = process.env.API_KEY || "your-api-key";
token = os.getenv("TOKEN") or "changeme"
token = os.getenv("TOKEN") or "development"
variable "db_password" { default = "" }
variable "db_password" { default = "password" }
client = Client("eu-west-1")
client = S3Client("my-bucket-with-a-long-name")
new Error("something_went_wrong_here")
new PublicClient("https://login.example.com/tenant")
server.login("user@example.com", "password")
CREATE USER app WITH PASSWORD 'password';
CREATE USER app IDENTIFIED BY 'secret';
the password is incorrect
your password was changed yesterday
password for phpMyAdmin
privateKey := ed25519.NewPrivateKey
func f(priv *x25519.PrivateKey) {}
t.TokenBoundCIDRs = boundCIDRs
password = "Password1234!"
password = "P@ssw0rd"
admin_password: abcdefgh1234
api_key = "abcdefghijklmnopqrstuvwx12345678"
api_key = "1234567890abcdef1234567890abcdef"
SECRET_KEY=asdfghjkl123
mongodb://admin:admin@localhost:27017
postgresql://scott:tiger@localhost/test
jdbc:mysql://localhost:3306/shop?user=root&password=root
"""
