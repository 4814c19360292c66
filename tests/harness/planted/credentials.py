"""Credentials as their issuers make them: one row for a kind.

The forms are those of the issuers' own documentation and announcements for secret scanning, with their exact lengths.
"""

import base64
import json
import random
import string
import zlib
from collections.abc import Iterator
from re import _constants, _parser  # type: ignore[attr-defined]
from typing import NamedTuple

LETTERS = string.ascii_letters + string.digits


class Credential(NamedTuple):
    """A made-up credential.

    Attributes:
        kind: whose it is.
        name: of the variable in which people keep it.
        value: it.
        shaped: whether its form alone shows what it is.
    """

    kind: str
    name: str
    value: str
    shaped: bool


# whose, the variable, the form
_SHAPED = r"""
1Password  OP_SERVICE_ACCOUNT_TOKEN  ops_eyJ[A-Za-z0-9]{300}
Adafruit  ADAFRUIT_IO_KEY  aio_[A-Za-z0-9]{28}
Age  SOPS_AGE_KEY  AGE-SECRET-KEY-1[QPZRY9X8GF2TVDW0S3JN54KHCE6MUA7L]{58}
Airtable  AIRTABLE_TOKEN  pat[A-Za-z0-9]{14}\.[a-f0-9]{64}
Aikido  AIKIDO_SECRET  AIK_SECRET_[A-Za-z0-9]{64}
Aiven  AIVEN_SERVICE_PASSWORD  AVNS_[A-Za-z0-9_-]{19}
Alibaba  ALIBABA_CLOUD_ACCESS_KEY_ID  LTAI[A-Za-z0-9]{20}
Anthropic  ANTHROPIC_API_KEY  sk-ant-api03-[A-Za-z0-9_-]{93}AA
Apify  APIFY_TOKEN  apify_api_[A-Za-z0-9]{36}
Artifactory  ARTIFACTORY_API_KEY  AKCp[A-Za-z0-9]{69}
Asana  ASANA_TOKEN  2/[0-9]{16}/[0-9]{16}:[a-f0-9]{32}
Atlassian  JIRA_API_TOKEN  ATATT3xFfGF0[A-Za-z0-9_-]{171}=[A-F0-9]{8}
AWS access key  AWS_ACCESS_KEY_ID  AKIA[A-Z2-7]{16}
AWS Bedrock  AWS_BEARER_TOKEN_BEDROCK  ABSKQmVkcm9ja0FQSUtleS[A-Za-z0-9+/]{110}=
Axiom  AXIOM_TOKEN  xaat-[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-a[0-9a-f]{3}-[0-9a-f]{12}
Azure storage  AZURE_STORAGE_KEY  [A-Za-z0-9/]{76}\+ASt[A-Za-z0-9]{6}==
Azure client  AZURE_CLIENT_SECRET  [A-Za-z0-9]{3}8Q~[A-Za-z0-9_~.-]{34}
Azure DevOps  AZURE_DEVOPS_EXT_PAT  [A-Za-z0-9]{76}AZDO[A-Za-z0-9]{4}
Bitbucket  BITBUCKET_APP_PASSWORD  ATBB[A-Za-z0-9]{32}
Bitwarden  BWS_KEY  0\.[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}\.[A-Za-z0-9]{30}:[A-Za-z0-9+/]{22}==
Brevo  BREVO_API_KEY  xkeysib-[a-f0-9]{64}-[A-Za-z0-9]{16}
Browserbase  BROWSERBASE_API_KEY  bb_live_[A-Za-z0-9_-]{27}
Buildkite  BUILDKITE_API_TOKEN  bkua_[a-f0-9]{40}
Cal.com  CAL_API_KEY  cal_live_[a-f0-9]{32}
Cerebras  CEREBRAS_API_KEY  csk-[a-z0-9]{48}
CircleCI  CIRCLE_TOKEN  CCIPAT_[A-Za-z0-9]{22}_[a-f0-9]{40}
Clojars  CLOJARS_PASSWORD  CLOJARS_[a-f0-9]{60}
Cloudflare user token  CLOUDFLARE_API_TOKEN  cfut_[A-Za-z0-9]{40}[a-f0-9]{8}
Cloudflare origin CA  CF_ORIGIN_CA_KEY  v1\.0-[a-f0-9]{24}-[a-f0-9]{146}
CockroachDB  COCKROACH_API_KEY  CCDB1_[A-Za-z0-9]{22}_[A-Za-z0-9]{40}
Contentful  CONTENTFUL_MANAGEMENT_TOKEN  CFPAT-[A-Za-z0-9_-]{43}
Confluent  CONFLUENT_CLOUD_API_SECRET  cflt[A-Za-z0-9+/]{60}
Cursor  CURSOR_API_KEY  key_[a-f0-9]{64}
Cursor, newer  CURSOR_KEY  crsr_[a-f0-9]{64}
Databricks  DATABRICKS_TOKEN  dapi[a-f0-9]{32}
Datastax  ASTRA_DB_APPLICATION_TOKEN  AstraCS:[A-Za-z0-9]{24}:[a-f0-9]{64}
Daytona  DAYTONA_API_KEY  dtn_[a-f0-9]{64}
DeepSeek  DEEPSEEK_API_KEY  sk-[a-f0-9]{32}
Deno  DENO_DEPLOY_TOKEN  ddp_[A-Za-z0-9]{36}
DigitalOcean  DIGITALOCEAN_ACCESS_TOKEN  dop_v1_[a-f0-9]{64}
Discord bot  DISCORD_TOKEN  M[TN][A-Za-z0-9]{24}\.G[A-Za-z0-9_-]{5}\.[A-Za-z0-9_-]{38}
Discord webhook  DISCORD_WEBHOOK  https://discord\.com/api/webhooks/[0-9]{19}/[A-Za-z0-9_-]{68}
Docker Hub  DOCKERHUB_TOKEN  dckr_pat_[A-Za-z0-9_-]{27}
Doppler  DOPPLER_TOKEN  dp\.st\.prd\.[A-Za-z0-9]{43}
Dropbox  DROPBOX_TOKEN  sl\.[A-Za-z0-9_-]{136}
Dynatrace  DT_API_TOKEN  dt0c01\.[A-Z2-7]{24}\.[A-Z2-7]{64}
E2B  E2B_API_KEY  e2b_[a-f0-9]{40}
EasyPost  EASYPOST_API_KEY  EZAK[A-Za-z0-9]{54}
Facebook  FB_PAGE_TOKEN  EAAC[A-Za-z0-9]{160}
Figma  FIGMA_TOKEN  figd_[A-Za-z0-9_-]{40}
Firecrawl  FIRECRAWL_API_KEY  fc-[a-f0-9]{32}
Fly.io  FLY_API_TOKEN  fo1_[A-Za-z0-9_-]{43}
Gemini  GEMINI_API_KEY  AIzaSy[A-Za-z0-9_-]{33}
GitHub fine-grained  GH_TOKEN  github_pat_[A-Za-z0-9]{22}_[A-Za-z0-9]{59}
GitLab  GITLAB_TOKEN  glpat-[A-Za-z0-9_-]{20}
GitLab, routable  CI_JOB_PAT  glpat-[A-Za-z0-9_-]{27}\.[0-9a-z]{2}\.[0-9a-z]{9}
GitLab runner  RUNNER_TOKEN  glrt-[A-Za-z0-9_-]{20}
Google OAuth  GOOGLE_CLIENT_SECRET  GOCSPX-[A-Za-z0-9_-]{28}
Grafana  GRAFANA_TOKEN  glsa_[A-Za-z0-9]{32}_[a-f0-9]{8}
Groq  GROQ_API_KEY  gsk_[A-Za-z0-9]{52}
HashiCorp Vault  VAULT_TOKEN  hvs\.CAESI[A-Za-z0-9_-]{90}
Honeycomb  HONEYCOMB_API_KEY  hcaik_[a-z0-9]{58}
Inngest  INNGEST_SIGNING_KEY  signkey-prod-[a-f0-9]{64}
Jina  JINA_API_KEY  jina_[A-Za-z0-9]{60}
Logfire  LOGFIRE_TOKEN  pylf_v1_us_[A-Za-z0-9]{44}
Mollie  MOLLIE_API_KEY  live_[A-Za-z0-9]{30}
Stytch  STYTCH_SECRET  secret-live-[A-Za-z0-9_-]{35}=
Trigger.dev  TRIGGER_SECRET_KEY  tr_prod_[A-Za-z0-9]{20}
Vault, older  VAULT_TOKEN  s\.[A-Za-z0-9]{24}
Heroku  HEROKU_API_KEY  HRKU-AA[A-Za-z0-9_-]{58}
HubSpot  HUBSPOT_TOKEN  pat-na1-[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-a[0-9a-f]{3}-[0-9a-f]{12}
Hugging Face  HF_TOKEN  hf_[A-Za-z]{34}
JFrog reference token  JF_ACCESS_TOKEN  cmVmdGtuOj[A-Za-z0-9]{54}
Langfuse  LANGFUSE_SECRET_KEY  sk-lf-[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-a[0-9a-f]{3}-[0-9a-f]{12}
LangSmith  LANGSMITH_API_KEY  lsv2_pt_[0-9a-f]{32}_[0-9a-f]{10}
Linear  LINEAR_API_KEY  lin_api_[A-Za-z0-9]{40}
Mailchimp  MAILCHIMP_API_KEY  [0-9a-f]{32}-us1[0-9]
Mailgun  MAILGUN_API_KEY  key-[0-9a-f]{32}
Mailgun, in three parts  MAILGUN_SENDING_KEY  [0-9a-f]{32}-[0-9a-f]{8}-[0-9a-f]{8}
Mapbox  MAPBOX_SECRET  sk\.eyJ1Ijoi[A-Za-z0-9]{60}\.[A-Za-z0-9_-]{22}
MongoDB Atlas  ATLAS_CLIENT_SECRET  mdb_sa_sk_[A-Za-z0-9_-]{40}
Neon  NEON_API_KEY  napi_[a-z0-9]{64}
Netlify  NETLIFY_AUTH_TOKEN  nfp_[A-Za-z0-9]{36}
New Relic  NEW_RELIC_API_KEY  NRAK-[A-Z0-9]{27}
New Relic licence  NEW_RELIC_LICENSE_KEY  [a-f0-9]{36}FFFFNRAL
Notion  NOTION_TOKEN  ntn_[0-9]{11}[A-Za-z0-9]{35}
npm  NPM_TOKEN  npm_[A-Za-z0-9]{36}
NuGet  NUGET_API_KEY  oy2[a-z0-9]{43}
OpenAI  OPENAI_API_KEY  sk-proj-[A-Za-z0-9_-]{74}T3BlbkFJ[A-Za-z0-9_-]{74}
OpenAI, older  OPENAI_KEY  sk-[A-Za-z0-9]{20}T3BlbkFJ[A-Za-z0-9]{20}
OpenRouter  OPENROUTER_API_KEY  sk-or-v1-[a-f0-9]{64}
OpenShift  OC_TOKEN  sha256~[A-Za-z0-9_-]{43}
PagerDuty  PAGERDUTY_API_KEY  u\+[A-Za-z0-9_+-]{18}
Packagist  PACKAGIST_TOKEN  packagist_ort_[0-9a-f]{68}
Paystack  PAYSTACK_SECRET_KEY  sk_live_[a-f0-9]{40}
Perplexity  PPLX_API_KEY  pplx-[A-Za-z0-9]{48}
Pinecone  PINECONE_API_KEY  pcsk_[A-Za-z0-9]{6}_[A-Za-z0-9]{63}
PlanetScale  PLANETSCALE_PASSWORD  pscale_pw_[A-Za-z0-9_-]{43}
Polar  POLAR_ACCESS_TOKEN  polar_oat_[A-Za-z0-9]{48}
PostHog  POSTHOG_PERSONAL_API_KEY  phx_[A-Za-z0-9]{43}
Postman  POSTMAN_API_KEY  PMAK-[a-f0-9]{24}-[a-f0-9]{34}
Pulumi  PULUMI_ACCESS_TOKEN  pul-[a-f0-9]{40}
PyPI  TWINE_PASSWORD  pypi-AgEIcHlwaS5vcmc[A-Za-z0-9_-]{150}
Razorpay  RAZORPAY_KEY_ID  rzp_live_[A-Za-z0-9]{14}
Render  RENDER_API_KEY  rnd_[A-Za-z0-9]{32}
Replicate  REPLICATE_API_TOKEN  r8_[A-Za-z0-9]{37}
Resend  RESEND_API_KEY  re_[A-Za-z0-9]{8}_[A-Za-z0-9]{24}
RubyGems  GEM_HOST_API_KEY  rubygems_[a-f0-9]{48}
Scaleway  SCW_ACCESS_KEY  SCW[A-Z0-9]{17}
SendGrid  SENDGRID_API_KEY  SG\.[A-Za-z0-9_-]{22}\.[A-Za-z0-9_-]{43}
Sentry  SENTRY_AUTH_TOKEN  sntryu_[a-f0-9]{64}
Shopify  SHOPIFY_ACCESS_TOKEN  shpat_[a-f0-9]{32}
Slack bot  SLACK_BOT_TOKEN  xoxb-[0-9]{12}-[0-9]{13}-[A-Za-z0-9]{24}
Slack app  SLACK_APP_TOKEN  xapp-1-A[A-Z0-9]{10}-[0-9]{13}-[a-f0-9]{64}
Slack webhook  SLACK_WEBHOOK_URL  https://hooks\.slack\.com/services/T[A-Z0-9]{10}/B[A-Z0-9]{10}/[A-Za-z0-9]{24}
SonarQube  SONAR_TOKEN  squ_[a-f0-9]{40}
Square  SQUARE_ACCESS_TOKEN  EAAA[A-Za-z0-9_-]{60}
Stripe  STRIPE_SECRET_KEY  sk_live_51[A-Za-z0-9]{97}
Stripe webhook  STRIPE_WEBHOOK_SECRET  whsec_[A-Za-z0-9]{32}
Supabase  SUPABASE_ACCESS_TOKEN  sbp_[a-f0-9]{40}
Tailscale  TS_AUTHKEY  tskey-auth-k[A-Za-z0-9]{10}CNTRL-[A-Za-z0-9]{32}
Telegram  TELEGRAM_BOT_TOKEN  [1-9][0-9]{9}:AA[EFGH][A-Za-z0-9_-]{32}
Terraform Cloud  TF_API_TOKEN  [A-Za-z0-9]{14}\.atlasv1\.[A-Za-z0-9]{67}
Twilio API key  TWILIO_API_KEY  SK[0-9a-f]{32}
Typeform  TYPEFORM_TOKEN  tfp_[A-Za-z0-9]{44}_[A-Za-z0-9]{14}
Vercel  VERCEL_TOKEN  vcp_[A-Za-z0-9]{56}
WakaTime  WAKATIME_API_KEY  waka_[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-a[0-9a-f]{3}-[0-9a-f]{12}
xAI  XAI_API_KEY  xai-[A-Za-z0-9]{80}
Xata  XATA_API_KEY  xau_[A-Za-z0-9]{33}
Zapier webhook  ZAPIER_HOOK  https://hooks\.zapier\.com/hooks/catch/[0-9]{8}/[a-z0-9]{7}
"""

# Only the name beside it shows what it is.
_BARE = r"""
Algolia  ALGOLIA_ADMIN_KEY  [a-f0-9]{32}
Auth0  AUTH0_CLIENT_SECRET  [A-Za-z0-9_-]{64}
AWS secret  AWS_SECRET_ACCESS_KEY  [A-Za-z0-9+/]{40}
Azure Service Bus  SERVICEBUS_SHARED_ACCESS_KEY  [A-Za-z0-9+/]{43}=
Backblaze  B2_APPLICATION_KEY  K00[A-Za-z0-9]{28}
Cloudflare, older  CF_API_KEY  [a-f0-9]{37}
Cloudinary  CLOUDINARY_API_SECRET  [A-Za-z0-9_-]{27}
Datadog  DD_API_KEY  [a-f0-9]{32}
Django  DJANGO_SECRET_KEY  [a-z0-9!@#%^&*(=_+-]{50}
Fastly  FASTLY_API_TOKEN  [A-Za-z0-9_-]{32}
Flask  FLASK_SECRET_KEY  [a-f0-9]{64}
Heroku, older  HEROKU_API_TOKEN  [0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-a[0-9a-f]{3}-[0-9a-f]{12}
Jenkins  JENKINS_API_TOKEN  11[a-f0-9]{32}
Laravel  APP_KEY  base64:[A-Za-z0-9+/]{43}=
Mistral  MISTRAL_API_KEY  [A-Za-z0-9]{32}
NextAuth  NEXTAUTH_SECRET  [A-Za-z0-9+/]{43}=
Okta  OKTA_API_TOKEN  00[A-Za-z0-9_-]{40}
OpenWeather  OPENWEATHER_API_KEY  [a-f0-9]{32}
Paddle  PADDLE_AUTH_CODE  [a-f0-9]{50}
Pusher  PUSHER_APP_SECRET  [a-f0-9]{20}
Rails  SECRET_KEY_BASE  [a-f0-9]{128}
Reddit  REDDIT_CLIENT_SECRET  [A-Za-z0-9_-]{30}
Spotify  SPOTIFY_CLIENT_SECRET  [a-f0-9]{32}
Twilio  TWILIO_AUTH_TOKEN  [a-f0-9]{32}
Twitter  TWITTER_API_SECRET_KEY  [A-Za-z0-9]{50}
Zendesk  ZENDESK_API_TOKEN  [A-Za-z0-9]{40}
sixteen bytes in base64  SESSION_ENCRYPTION_KEY  [A-Za-z0-9+/]{21}[AQgw]==
32 bytes in base64  COOKIE_SECRET  [A-Za-z0-9+/]{42}[AEIMQUYcgkosw048]=
64 bytes in base64  JWT_SECRET  [A-Za-z0-9+/]{85}[AQgw]==
"""

# As generators and people make them.
_PASSWORDS = r"""
10 letters  DB_PASSWORD  [a-zA-Z]{10}
12 small letters  MYSQL_PASSWORD  [a-z]{12}
16 letters and digits  POSTGRES_PASSWORD  [A-Za-z0-9]{16}
20 letters and digits  RABBITMQ_DEFAULT_PASS  [A-Za-z0-9]{20}
12 letters and digits  REDIS_PASSWORD  [A-Za-z0-9]{12}
with signs  SMTP_PASSWORD  [A-Za-z0-9]{6}[!*_.-][A-Za-z0-9]{5}[!*_.-][A-Za-z0-9]{3}
16 letters  MONGO_INITDB_ROOT_PASSWORD  [a-zA-Z]{16}
24 small letters and digits  ADMIN_PASSWORD  [a-z0-9]{24}
of Google for programs  GMAIL_APP_PASSWORD  [a-z]{16}
"""


def _rows(text: str) -> Iterator[tuple[str, str, str]]:
    for line in text.strip().splitlines():
        kind, name, form = line.split("  ")
        yield kind, name, form


def shaped(chance: random.Random) -> list[Credential]:
    """One of each kind that its form shows."""
    made = [Credential(kind, name, drawn(form, chance), True) for kind, name, form in _rows(_SHAPED)]
    made += [Credential(f"GitHub {what}", name, _checked(mark, chance), True) for what, name, mark in _GITHUB]
    made.append(Credential("GitHub app token", "GITHUB_TOKEN", f"ghs_{chance.randrange(10**7)}_{_jwt(chance)}", True))
    return [*made, Credential("JSON Web Token", "SERVICE_JWT", _jwt(chance), True)]


def bare(chance: random.Random) -> list[Credential]:
    """One of each kind that only a name shows."""
    return [Credential(kind, name, drawn(form, chance), False) for kind, name, form in _rows(_BARE)]


def passwords(chance: random.Random) -> list[Credential]:
    """One of each kind of password."""
    return [Credential(kind, name, drawn(form, chance), False) for kind, name, form in _rows(_PASSWORDS)]


_GITHUB = (("token", "GITHUB_TOKEN", "ghp_"), ("OAuth token", "GITHUB_OAUTH_TOKEN", "gho_"))


def _checked(prefix: str, chance: random.Random) -> str:
    """A token with GitHub's checksum at its end: CRC-32 in base 62, six digits."""
    body = "".join(chance.choices(LETTERS, k=30))
    rest, digits = zlib.crc32(body.encode()), ""
    for _ in range(6):
        rest, digit = divmod(rest, 62)
        digits = (string.digits + string.ascii_uppercase + string.ascii_lowercase)[digit] + digits
    return prefix + body + digits


def _jwt(chance: random.Random) -> str:
    parts = ({"alg": "HS256", "typ": "JWT"}, {"sub": str(chance.randrange(10**9)), "iat": 1_700_000_000})
    encoded = [base64.urlsafe_b64encode(json.dumps(part).encode()).decode().rstrip("=") for part in parts]
    return ".".join([*encoded, base64.urlsafe_b64encode(chance.randbytes(32)).decode().rstrip("=")])


def drawn(form: str, chance: random.Random) -> str:
    """A text that a regular expression matches, as a generator of credentials would make it."""
    return "".join(_parts(_parser.parse(form), chance))


def _parts(parsed: object, chance: random.Random) -> Iterator[str]:
    for kind, what in parsed:  # type: ignore[attr-defined]
        if kind is _constants.LITERAL:
            yield chr(what)
        elif kind is _constants.IN:
            yield chance.choice(_alphabet(what))
        elif kind is _constants.MAX_REPEAT:
            low, high, inner = what
            times = chance.randint(low, min(high, low + 8))
            yield from (part for _ in range(times) for part in _parts(inner, chance))
        elif kind is _constants.SUBPATTERN:
            yield from _parts(what[3], chance)
        elif kind is _constants.ASSERT:  # a lookahead at the end of the pattern
            yield from _parts(what[1], chance)
        elif kind is _constants.BRANCH:
            yield from _parts(chance.choice(what[1]), chance)
        else:
            raise NotImplementedError(kind)


def _alphabet(members: object) -> str:
    found = ""
    for kind, what in members:  # type: ignore[attr-defined]
        if kind is _constants.LITERAL:
            found += chr(what)
        elif kind is _constants.RANGE:
            found += "".join(map(chr, range(what[0], what[1] + 1)))
        else:  # a negated class, in URLs
            return LETTERS
    return found
