"""A table of additional credential formats: issuer, kind, literal markers and regular expression.

Markers, alphabets and lengths come from the issuers' documentation, secret scanning announcements and public source
code; a few come from independent scanners. Some markers, such as ``key_``, are also common in identifiers. Their rows
list fewer than four characters of the marker, which makes the search engine use the whole pattern.

`detection.tokens` turns each row into a `TokenKind`.
"""

from typing import Final

from factorywager.model.named_tuple import NamedTuple


class CredentialPattern(NamedTuple):
    """One credential format: a row of the table.

    Attributes:
        issuer: its name, as it writes it.
        kind: the issuer's name for the credential.
        pattern: see `tokens.TokenKind.pattern`.
        marks: see `tokens.TokenKind.marks`.
    """

    issuer: str
    kind: str
    pattern: str
    marks: tuple[str, ...]


_UUID: Final = "[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}"


def _parse_rows(text: str) -> tuple[CredentialPattern, ...]:
    """Rows of four columns, with two spaces between them; marks are separated by commas."""
    rows = (tuple(column for column in line.split("  ") if column.strip()) for line in text.strip().splitlines())
    return tuple(
        CredentialPattern(
            issuer.strip(), what.strip(), pattern.strip().replace("%UUID%", _UUID), tuple(marks.strip().split(","))
        )
        for issuer, what, marks, pattern in rows
    )


PATTERNS: Final = _parse_rows(r"""
1Password  secret key  A3-  A3-[A-Z0-9]{6}-[A-Z0-9]{6,11}-(?:[A-Z0-9]{5}-){2,3}[A-Z0-9]{5}
1Password  service account token  ops_eyJ  ops_eyJ[A-Za-z0-9+/_-]{200,2000}={0,3}
Adafruit  IO key  aio_  aio_[A-Za-z0-9]{28}
Adobe  client secret  p8e-,p8E-  p8[eE]-[A-Za-z0-9]{32}
Aikido  secret  AIK_SECRET_,AIK_CI_  AIK_(?:SECRET|CI)_[A-Za-z0-9]{20,64}
Airtable  personal access token  pat  pat[A-Za-z0-9]{14}\.[a-f0-9]{64}
Aiven  service password  AVNS_  AVNS_[A-Za-z0-9_-]{15,24}
Alibaba  access key id  LTAI  LTAI[A-Za-z0-9]{12,20}
Alibaba  temporary key id  STS.  STS\.(?:NT|NU|NS)[A-Za-z0-9]{14,62}
Amp  key  sgamp_user_  sgamp_user_[0-9A-Z]{26}_[a-f0-9]{64}
Anyscale  key  esecret_  esecret_[A-Za-z0-9]{24,40}
Apify  token  apify_api_  apify_api_[A-Za-z0-9]{34,38}
Artifactory  API key  AKCp  AKCp[A-Za-z0-9]{60,80}
Artifactory  reference token  cmVmd  cmVmd[A-Za-z0-9]{59}
Asaas  key  $aact_  \$aact_(?:prod|hmlg)_[A-Za-z0-9_-]{20,200}
Asana  personal access token  1/,2/  [12]/[0-9]{15,16}(?:/[0-9]{15,16})?:[a-f0-9]{32}
Atlassian  access token  ATCTT3  ATCTT3[A-Za-z0-9_=-]{120,220}
Atlassian  app password  ATBB  ATBB[A-Za-z0-9]{28,32}
Atlassian  client secret  ATOA  ATOA[A-Za-z0-9_-]{60,200}
Atlassian  token  ATATT3  ATATT3[A-Za-z0-9_=-]{180,220}
Authress  access key  .acc_,.acc-  [a-z]{2,8}_[A-Za-z0-9]{5,30}\.[a-z0-9]{4,6}\.acc[_-][a-z0-9-]{10,32}\.[\w+/=-]{30,99}
AWS  AppSync key  da2-  da2-[a-z0-9]{26}
AWS  Bedrock key  ABSK  ABSK[A-Za-z0-9+/]{109,269}={0,2}
AWS  Bedrock session key  bedrock-api-key-  bedrock-api-key-YmVkcm9jay5hbWF6b25hd3MuY29t[A-Za-z0-9+/=]{0,2000}
AWS  MWS token  amzn.mws.  amzn\.mws\.%UUID%
AWS  temporary or bearer key id  ABIA,ACCA,A3T  (?:ABIA|ACCA|A3T[A-Z0-9])[A-Z2-7]{16}
Axiom  token  xaat-,xapt-  xa[ap]t-%UUID%
Azure  client secret  Q~  [A-Za-z0-9_~.-]{3}[0-9]Q~[A-Za-z0-9_~.-]{31,34}
Azure  container registry key  +ACR  [A-Za-z0-9+/]{42}\+ACR[A-Z][A-Za-z0-9+/]{5}
Azure  Cosmos key  ACDb  [A-Za-z0-9+/]{76}ACDb[A-Za-z0-9+/]{5,6}==
Azure  DevOps token  AZDO  [A-Za-z0-9]{76}AZDO[A-Za-z0-9]{4}
Azure  Functions key  AzFu  [A-Za-z0-9_-]{44}AzFu[A-Za-z0-9_-]{4,8}==
Azure  OpenAI key  JQQJ99  [A-Za-z0-9]{52}JQQJ99[A-Za-z0-9]{2}AC[A-Za-z0-9]{22}
Azure  search key  AzSe  [A-Za-z0-9]{42}AzSe[A-Z][A-Za-z0-9]{5}
Azure  shared access signature  sig=  sig=[A-Za-z0-9%+/]{43,70}(?:%3D|=)
Azure  storage key  +ASt  [A-Za-z0-9+/]{76}\+ASt[A-Za-z0-9+/]{5,6}==
Azure  key  JQQJ99,JQQJ9D,JQQJ9H  [A-Za-z0-9]{52}JQQJ9[9DH][A-Za-z0-9][A-L][A-Za-z0-9]{24}(?:[A-Za-z0-9]{2}==)?
Bitbucket  data center token  BBDC-  BBDC-[A-Za-z0-9+/=]{40,64}
Bitwarden  access token  0.  0\.%UUID%\.[A-Za-z0-9]{30}:[A-Za-z0-9+/]{22}==
Brave  search key  BSA  BSA[A-Za-z0-9_-]{28}
Brevo  key  xkeysib-  xkeysib-[a-f0-9]{64}-[A-Za-z0-9]{16}
Brevo  SMTP key  xsmtpsib-  xsmtpsib-[a-f0-9]{64}-[A-Za-z0-9]{16}
Browserbase  key  bb_live_  bb_live_[A-Za-z0-9_-]{27}
Builder.io  private key  bpk-  bpk-[a-f0-9]{32}
Buildkite  agent token  bkaa_,bkjat_,bkaj_,bkar_,bkcqt_,bkct_  bk(?:aa|jat|aj|ar|cqt|ct)_[A-Za-z0-9_.-]{38,1000}
Buildkite  OAuth token  bkur_,bktx_  bk(?:ur|tx)_[A-Za-z0-9_.-]{38,1000}
Buildkite  package token  bkpt_,bkrt_  bk(?:pt|rt)_[A-Za-z0-9_.-]{38,1000}
Buildkite  pipeline or portal token  bktr_,bkat_,bkpat_,bkps_  bk(?:tr|at|pat|ps)_[A-Za-z0-9_.-]{38,1000}
Buildkite  token  bkua_  bkua_[a-z0-9]{40,53}
Cal.com  key  cal_live_  cal_live_[a-f0-9]{32}
Canva  client secret  cnvca  cnvca[A-Za-z0-9_-]{51}
Cartesia  key  sk_car_  sk_car_[A-Za-z0-9_]{20,24}
Cerebras  key  csk-  csk-[a-z0-9]{48}
Checkout.com  secret key  sk_  sk_(?:sbox_)?[a-z2-7]{26}[a-z2-7*#$=]
Chutes  key  cpk_  cpk_[a-f0-9]{32}\.[a-f0-9]{32}\.[A-Za-z0-9]{32}
CircleCI  token  CCIPAT_,CCIPRJ_  CCIP(?:AT|RJ)_[A-Za-z0-9]{20,24}_[a-z0-9]{40}
Clerk  secret key  sk_  sk_(?:live|test)_[A-Za-z0-9]{43}
Clerk  webhook or machine key  ak_,mt_  (?:ak|mt)_[A-Za-z0-9]{40,64}
ClickHouse  key  4b1d  4b1d[A-Za-z0-9]{38}
ClickUp  token  pk_  pk_[0-9]{6,9}_[A-Z0-9]{32}
Clojars  token  CLOJARS_  CLOJARS_[a-f0-9]{60}
Cloudflare  origin CA key  v1.0-  v1\.0-[a-f0-9]{24}-[a-f0-9]{146}
Cloudflare  token  cfut_,cfat_,cfk_  cf(?:ut|at|k)_[A-Za-z0-9]{40}[a-f0-9]{8}
Cloudinary  URL  cloudinary://  cloudinary://[0-9]{10,20}:[A-Za-z0-9_-]{20,40}@[A-Za-z0-9_-]{1,64}
Cloudsmith  key  csa_  csa_[a-f0-9]{30}[A-Za-z0-9]{6}
CockroachDB  cloud key  CCDB1_  CCDB1_[A-Za-z0-9]{22}_[A-Za-z0-9]{40}
Codecov  access token  codecov_  codecov_[A-Za-z0-9]{32,64}
ConfigCat  SDK key  configcat-sdk-1/  configcat-sdk-1/[A-Za-z0-9_-]{22}/[A-Za-z0-9_-]{22}
Confluent  secret  cflt  cflt[A-Za-z0-9+/]{60}
Contentful  personal token  CFPAT-  CFPAT-[A-Za-z0-9_-]{43,64}
Context7  key  ctx7sk-  ctx7sk-%UUID%
Convex  deploy key  |eyJ2MiI6  (?:prod|dev|preview|project):[a-z0-9:-]{3,80}\|eyJ2MiI6[A-Za-z0-9+/]{20,200}={0,2}
Cursor  key  crsr_,key  (?:crsr|key)_[a-f0-9]{64}
Databricks  OAuth secret  dose  dose[a-f0-9]{32}
Databricks  token  dapi,dkea,ddbc  (?:dapi|dkea|ddbc)[a-f0-9]{32}(?:-[0-9])?
Datadog  access token  ddpat_,ddsat_  dd[ps]at_[A-Za-z0-9]{20,24}_[A-Za-z0-9]{40,52}
Datadog  application key  ddapp_  ddapp_[A-Za-z0-9]{34}
DataStax  token  AstraCS:  AstraCS:[A-Za-z0-9]{20,30}(?::[a-f0-9]{64})?
Daytona  key  dtn_  dtn_[a-f0-9]{64}
dbt  Cloud token  dbtc_,dbtu_  dbt[cu]_[A-Za-z0-9_-]{30,64}
DeepL  key  :fx  %UUID%:fx
DeepSeek  key  sk-  sk-[a-f0-9]{32}
Defined Networking  key  dnkey-  dnkey-[A-Za-z0-9]{26}-[A-Za-z0-9]{52}
Deno  Deploy token  ddp_,ddw_  dd[pw]_[A-Za-z0-9]{36}
Deno  organization token  ddo_  ddo_[A-Za-z0-9]{36}
Dependency-Track  key  odt_  odt_[A-Za-z0-9]{32,40}
DevCycle  server key  dvc_server_  dvc_server_[A-Za-z0-9_]{8,64}
Devin  key  apk_  apk_(?:user_)?[A-Za-z0-9+/]{80,180}={0,2}
Devin  service token  cog_  cog_[a-z2-7]{52}
Discord  bot token  .  [MNO][TjzDTQ][A-Za-z0-9]{21,26}\.[A-Za-z0-9_-]{6}\.[A-Za-z0-9_-]{27,40}
Discord  webhook  /api/webhooks/  https://(?:canary\.|ptb\.)?discord(?:app)?\.com/api/webhooks/[0-9]{17,20}/[A-Za-z0-9_-]{60,80}
Docker  Swarm join token  SWMTKN-1-  SWMTKN-1-[a-z0-9]{50}-[a-z0-9]{25}
Docker  Swarm unlock key  SWMKEY-1-  SWMKEY-1-[A-Za-z0-9+/]{43}
Dropbox  access token  sl.  sl\.(?:u\.)?[A-Za-z0-9_-]{130,1500}
Dub  key  dub_  dub_[A-Za-z0-9]{24}
Duffel  token  duffel_  duffel_(?:test|live)_[A-Za-z0-9_=-]{43}
Dynatrace  token  dt0c01.,dt0s01.,dt0s16.  dt0(?:c01|s01|s16)\.[A-Za-z0-9]{8,24}\.[A-Za-z0-9]{64}
E2B  key  e2b_  e2b_[a-f0-9]{40}
EasyPost  key  EZAK,EZTK  EZ[AT]K[A-Za-z0-9]{54}
Elastic  cloud key  essu_  essu_[A-Za-z0-9_-]{60,200}={0,2}
ElevenLabs  key  sk_  sk_[a-f0-9]{48}
Endor  token  endr+  endr\+[A-Za-z0-9-]{16,64}
Exoscale  key  EXO  EXO[a-f0-9]{24}
Expo  token  expo_  expo_[A-Za-z0-9_-]{40}
Facebook  access token  EAA  EAA[MC][A-Za-z0-9]{100,400}
Facebook  app token  |  [0-9]{15,16}\|[A-Za-z0-9_-]{27}
Figma  token  figd_,figo_,figor_  fig(?:d|o|or)_[A-Za-z0-9_-]{38,64}
Firecrawl  key  fc-  fc-[a-f0-9]{32}
Fireworks  key  fw_  fw_[A-Za-z0-9]{22,24}
Fleetbase  key  flb_live_  flb_live_[A-Za-z0-9]{20}
Flexport  key  shltm_  shltm_[A-Za-z0-9_-]{40}
Flutterwave  public key  FLWPUBK_TEST-  FLWPUBK_TEST-[a-hA-H0-9]{32}-X
Flutterwave  secret key  FLWSECK  FLWSECK(?:_TEST)?-[a-hA-H0-9]{12,32}(?:-X)?
Fly.io  macaroon  fm1a_,fm1r_,fm2_  fm(?:1[ar]|2)_[A-Za-z0-9+/]{100,2000}={0,3}
Fly.io  token  fo1_  fo1_[A-Za-z0-9_-]{43}
Frame.io  token  fio-u-  fio-u-[A-Za-z0-9_=-]{64}
GitBook  token  gb_api_  gb_api_[A-Za-z0-9]{40}
GitHub  enterprise token  v1.  v1\.[a-f0-9]{40}
GitLab  agent token  glagent-  glagent-[A-Za-z0-9_.-]{50,255}
GitLab  feature flag token  glffct-  glffct-[A-Za-z0-9_-]{20,64}
GitLab  feed token  glft-  glft-[A-Za-z0-9_-]{20,64}
GitLab  incoming mail address  incoming+  incoming\+[A-Za-z0-9._-]{1,100}-[A-Za-z0-9_-]{20,40}-issue@
GitLab  incoming mail token  glimt-  glimt-[A-Za-z0-9_-]{25,64}
GitLab  OAuth secret  gloas-  gloas-[A-Za-z0-9_-]{64,255}
GitLab  runner registration token  GR1348941  GR1348941[A-Za-z0-9_-]{20,50}
GitLab  SCIM token  glsoat-  glsoat-[A-Za-z0-9_-]{20,64}
GitLab  session cookie  _gitlab_session=  _gitlab_session=[0-9a-z]{32}
GitLab  trigger token  glptt-  glptt-[A-Za-z0-9_.-]{20,255}
GitLab  workspace token  glwt-  glwt-[A-Za-z0-9_.-]{20,255}
GoCardless  token  live_  live_[A-Za-z0-9_=-]{40}
Google  Gemini key  AQ.Ab8RN6  AQ\.Ab8RN6[A-Za-z0-9_-]{44}
Google  refresh token  1//0  1//0[A-Za-z0-9_-]{40,200}
Google  service account key id  GOOG1E,GOOG  GOOG1?[A-Z0-9]{20,60}
Grafana  cloud token  glc_  glc_[A-Za-z0-9+/]{32,400}={0,3}
Grafana  key  eyJrIjoi  eyJrIjoi[A-Za-z0-9]{52,400}={0,3}
Grafana  service account token  glsa_  glsa_[A-Za-z0-9]{32}_[A-Fa-f0-9]{8}
Groq  key  gsk_  gsk_[A-Za-z0-9]{52}
Harness  key  pat.,sat.  [ps]at\.[A-Za-z0-9_-]{22}\.[A-Za-z0-9]{24}\.[A-Za-z0-9]{20}
HashiCorp  Boundary token  at_  at_[A-Za-z0-9]{10}_[A-Za-z0-9]{60,200}
Helicone  key  sk-helicone-  sk-helicone-(?:[a-z]{2}-)?[a-z0-9]{7}-[a-z0-9]{7}-[a-z0-9]{7}-[a-z0-9]{7}
Heroku  key  HRKU-  HRKU-[A-Za-z0-9_-]{36,64}
Honeycomb  ingest key  ik_,ic_  hc[a-z]i[ck]_[a-z0-9]{58}
HubSpot  token  pat-  pat-(?:na|eu|ap)[1-9]-%UUID%
Hugging Face  organization token  api_org_  api_org_[A-Za-z]{34}
Infracost  key  ico-  ico-[A-Za-z0-9]{32}
Inngest  signing key  signkey-  signkey-[a-z0-9_]{2,40}-[a-f0-9]{64}
Intra42  client secret  s-s4t2  s-s4t2(?:ud|af)-[a-f0-9]{64}
Ionic  token  ion_  ion_[A-Za-z0-9]{42}
Jina  key  jina_  jina_[A-Za-z0-9_-]{60}
Kaggle  token  KGAT_  KGAT_[a-f0-9]{20,64}
Kimi  key  sk-  sk-[A-Za-z0-9]{48}
Klaviyo  private key  pk_  pk_(?:[A-Za-z0-9]{6}_)?[a-f0-9]{34}
Langfuse  secret key  sk-lf-  sk-lf-%UUID%
LangSmith  key  lsv2_  lsv2_(?:pt|sk)_[0-9a-f]{32}_[0-9a-f]{10}
LaunchDarkly  SDK key  sdk-  sdk-%UUID%
LaunchDarkly  token  api-  api-%UUID%
Lichess  token  lip_  lip_[A-Za-z0-9]{20,40}
Linear  OAuth token  lin_oauth_  lin_oauth_[A-Za-z0-9]{64}
LinkedIn  client secret  WPL_AP  WPL_AP1\.[A-Za-z0-9]{16}\.[A-Za-z0-9+/=]{4,12}
LlamaIndex  key  llx-  llx-[A-Za-z0-9]{44,52}
Lob  key  live_  live_[a-f0-9]{35}
Mailchimp  key  -us  [a-f0-9]{32}-us[0-9]{1,2}
Mailchimp  transactional key  md-  md-[A-Za-z0-9_-]{22}
Mailersend  token  mlsn.  mlsn\.[A-Za-z0-9]{30,100}
Mailgun  sending key  -  [a-f0-9]{32}-[a-f0-9]{8}-[a-f0-9]{8}
Mapbox  secret token  sk.eyJ  sk\.eyJ[A-Za-z0-9_-]{20,400}\.[A-Za-z0-9_-]{20,64}
MaxMind  licence key  _mmk  [A-Za-z0-9]{6}_[A-Za-z0-9]{29}_mmk
Mem0  key  m0-  m0-[A-Za-z0-9]{24,44}
Mercury  token  mercury_production_  mercury_production_[a-z]{3,6}_[A-Za-z0-9]{40,50}
Mergify  key  mergify_application_key_  mergify_application_key_[A-Za-z0-9_-]{40,200}
MiniMax  key  sk-api-  sk-api-[A-Za-z0-9_-]{100,140}
Miro  token  eyJtaXJv  eyJtaXJv[A-Za-z0-9-]{10,64}_[A-Za-z0-9_-]{20,64}
Mistral  agent key  mistral-  mistral-[A-Za-z0-9]{32}
Mollie  key  live_  live_[A-Za-z0-9]{30}
MongoDB  Atlas secret  mdb_sa_sk_  mdb_sa_sk_[A-Za-z0-9_-]{40,60}
NATS  seed  SU,SA,SO,SC,SN  S[UAOCN][A-Z2-7]{56}
Neon  key  napi_  napi_[A-Za-z0-9]{64}
Netlify  token  nfp_,nfo_,nfc_,nfu_,nfb_  nf[pocub]_[A-Za-z0-9]{36,40}
New Relic  admin key  NRAA-  NRAA-[a-f0-9]{27}
New Relic  browser key  NRJS-,NRBR-  NR(?:JS|BR)-[a-f0-9]{19}
New Relic  ingest key  NRII-,NRIQ-  NRI[IQ]-[A-Za-z0-9_-]{32}
New Relic  licence key  NRAL,FFFFNRAL  [a-f0-9]{32,36}(?:FFFF)?NRAL
New Relic  mobile token  -NRMA  [a-zA-Z0-9]{36,42}-NRMA
New Relic  user key  NRAK-  NRAK-[A-Z0-9]{27}
Nightfall  key  NF-  NF-[A-Za-z0-9]{32}
Notion  integration secret  secret_  secret_[A-Za-z0-9]{43}
Notion  refresh token  nrt_  nrt_[0-9]{11}[A-Za-z0-9]{34,35}
NuGet  key  oy2  oy2[a-z0-9]{43}
NVIDIA  key  nvapi-  nvapi-[A-Za-z0-9_-]{60,70}
Nylas  key  nyk_  nyk_[A-Za-z0-9]{64,67}
Octopus  key  API-  API-[A-Z0-9]{26}
Okta  token  SSWS  SSWS 00[A-Za-z0-9_-]{40}
OneSignal  key  os_v2_  os_v2_(?:app|org)_[a-z2-7]{103}
Onfido  token  api_live  api_live(?:_(?:us|ca))?\.[A-Za-z0-9_-]{20,80}
OpenRouter  key  sk-or-v1-  sk-or-v1-[a-f0-9]{64}
OpenShift  token  sha256~  sha256~[A-Za-z0-9_-]{43}
Ory  session token  ory_st_  ory_st_[A-Za-z0-9]{32}
Ory  token  ory_at_,ory_rt_,ory_ac_  ory_(?:at|rt|ac)_[A-Za-z0-9_-]{43}\.[A-Za-z0-9_-]{43}
Packagist  token  packagist_  packagist_(?:ort|out|acs|uut)_[0-9a-f]{60,96}
Paddle  key  pdl_live_apikey_,pdl_sdbx_apikey_  pdl_(?:live|sdbx)_apikey_[a-z0-9]{26}_[A-Za-z0-9]{22}_[A-Za-z0-9]{3}
Pagar.me  key  ak_live_  ak_live_[A-Za-z0-9]{30}
PagerDuty  key  u+  u\+[A-Za-z0-9_+-]{18}
PayPal  Braintree token  access_token$  access_token\$(?:production|sandbox)\$[a-z0-9]{16}\$[a-f0-9]{32}
Perplexity  key  pplx-  pplx-[A-Za-z0-9]{48,56}
Persona  key  persona_production_  persona_production_[a-z0-9-]{20,80}
pganalyze  key  pgar_,pgaw_  pga[rw]_[A-Za-z0-9]{27}
Pinecone  key  pcsk_  pcsk_[A-Za-z0-9]{5,6}_[A-Za-z0-9]{60,64}
Pinterest  token  pina_  pina_[A-Za-z0-9]{20,200}
Pixie  key  px-dep-,px-api-  px-(?:dep|api)-%UUID%
Plaid  access token  access-  access-(?:sandbox|development|production)-%UUID%
PlanetScale  token  pscale_  pscale_(?:tkn|oauth|pw)_[A-Za-z0-9_=.-]{32,64}
Polar  token  polar_  polar_(?:at|oat|pat|rt)_[A-Za-z0-9_-]{20,100}
Portainer  token  ptr_  ptr_[A-Za-z0-9+/_-]{41,44}=?
PostHog  feature flag key  phs  phs_[A-Za-z0-9]{40,60}
PostHog  personal key  phx_  phx_[A-Za-z0-9]{40,60}
Postman  collection key  PMAT-  PMAT-[A-Z0-9]{26}
Postman  key  PMAK-  PMAK-[a-fA-F0-9]{24}-[a-fA-F0-9]{34}
Prefect  token  pnu_,pnb_  pn[ub]_[A-Za-z0-9]{36}
Proof  key  prf_  prf_[A-Za-z0-9]{20,80}
Pulumi  token  pul-  pul-[a-f0-9]{40}
Pydantic  Logfire token  pylf_v  pylf_v[0-9]_[a-z]{2,16}_(?:%UUID%_)?[A-Za-z0-9]{40,64}
Ramp  client secret  ramp_sec_  ramp_sec_[A-Za-z0-9]{48}
RapidAPI  key  jsn  [a-f0-9]{10}msh[a-f0-9]{15}p1[a-f0-9]{6}jsn[a-f0-9]{12}
Razorpay  key id  rzp_live_,rzp_test_  rzp_(?:live|test)_[A-Za-z0-9]{14}
ReadMe  key  rdme_  rdme_[a-z0-9]{70}
Render  key  rnd_  rnd_[A-Za-z0-9]{28,32}
Replicate  token  r8_  r8_[A-Za-z0-9]{37}
Resend  key  re_  re_[A-Za-z0-9]{8}_[A-Za-z0-9]{24}
Retell  key  key  key_[a-f0-9]{28}
Retool  token  retool_  retool_[A-Za-z0-9]{24,40}
Riot  key  RGAPI-  RGAPI-[0-9a-fA-F]{8}-[0-9a-fA-F]{4}-[0-9a-fA-F]{4}-[0-9a-fA-F]{4}-[0-9a-fA-F]{12}
Rootly  key  rootly_  rootly_[a-f0-9]{64}
RunPod  key  rpa_  rpa_[A-Za-z0-9]{30,46}
Salesforce  session  00D  00D[A-Za-z0-9]{12,15}![A-Za-z0-9_.]{80,120}
Samsara  token  samsara_api_  samsara_api_[A-Za-z0-9]{26,32}
Scaleway  access key  SCW  SCW[A-Z0-9]{17}
Scalingo  token  tk-us-  tk-us-[A-Za-z0-9_-]{48}
Scrapfly  key  scp-live-  scp-live-[a-f0-9]{32}
Segment  token  sgp_  sgp_[A-Za-z0-9]{64}
Sentry  application token  sntrya_,sntryi_  sntry[ai]_[a-f0-9]{64}
Sentry  organization token  sntrys_  sntrys_eyJ[A-Za-z0-9+/=]{40,500}_[A-Za-z0-9+/]{43}
Sentry  user token  sntryu_  sntryu_[a-f0-9]{64}
SettleMint  token  sm_  sm_[aps]at_[A-Za-z0-9]{16}
Shippo  token  shippo_  shippo_(?:live|test)_[a-fA-F0-9]{40}
Slack  cookie  xoxd-  xoxd-[A-Za-z0-9%+/=_-]{40,400}
Slack  rotated token  xoxe  xoxe(?:\.xox[bp])?-[0-9]-[A-Za-z0-9]{100,200}
Slack  session token  xoxc-  xoxc-[0-9]{9,15}-[0-9]{9,15}-[0-9]{9,15}-[a-f0-9]{64}
Slack  workflow URL  hooks.slack.com/  https?://hooks\.slack\.com/(?:workflows|triggers)/[A-Za-z0-9+/]{30,80}
Snyk  token  snyk_  snyk_(?:uat|pat|sat)\.[A-Za-z0-9]{8}\.[A-Za-z0-9_.-]{40,300}
Socket  key  sktsec_  sktsec_[A-Za-z0-9_-]{20,100}
SonarQube  token  sqp_,squ_,sqa_  sq[pua]_[a-f0-9]{40}
Sourcegraph  licence key  slk_  slk_[a-f0-9]{64}
Sourcegraph  token  sgp_  sgp_(?:(?:[a-fA-F0-9]{16}|local)_)?[a-fA-F0-9]{40}
Spectral  token  spu-  spu-[a-f0-9]{32}
Square  OAuth secret  sq0csp-  sq0csp-[A-Za-z0-9_-]{43}
Square  token  EAAA,sq0atp-  (?:EAAA[A-Za-z0-9_-]{22,64}|sq0atp-[A-Za-z0-9_-]{22,60})
StackHawk  key  hawk.  hawk\.[A-Za-z0-9_-]{20}\.[A-Za-z0-9_-]{20}
Stripe  organization key  sk_org_  sk_org_(?:live_|test_)?[A-Za-z0-9]{20,255}
Stripe  production key  sk_prod_,rk_prod_  [rs]k_prod_[A-Za-z0-9]{10,255}
Stytch  secret  secret-live-,secret-test-  secret-(?:live|test)-[A-Za-z0-9_-]{35}=
Supabase  token  sbp_,sb_secret_  (?:sbp_(?:oauth_|v0_)?[a-z0-9]{40}|sb_secret_[A-Za-z0-9_-]{22,40})
Tableau  token  ==:  [A-Za-z0-9+/]{22}==:[A-Za-z0-9]{32}
Tailscale  key  tskey-  tskey-[a-z]{2,10}-[A-Za-z0-9_]{5,40}(?:-[A-Za-z0-9_]{4,60})?
Tavily  key  tvly-  tvly-(?:dev-|prod-)?[A-Za-z0-9]{32}
Teams  older webhook  outlook.office.com/webhook/  https://outlook\.office\.com/webhook/[a-zA-Z0-9@-]{36,80}/IncomingWebhook/[a-zA-Z0-9]{32}/[a-zA-Z0-9-]{36}
Teams  webhook  .webhook.office.com/  https://[a-z0-9]{1,60}\.webhook\.office\.com/webhookb2/[a-zA-Z0-9@-]{36,80}/IncomingWebhook/[a-zA-Z0-9]{32}/[a-zA-Z0-9-]{36}
Teamwork  token  tkn.v1_  tkn\.v1_[A-Za-z0-9]{71}=?
Telnyx  key  KEY  KEY[0-9A-Za-z]{22}_[A-Za-z0-9]{22}
Terraform  token  .atlasv1.  [A-Za-z0-9]{14}\.atlasv1\.[A-Za-z0-9_=-]{60,80}
Thunderstore  token  tss_  tss_[A-Za-z0-9]{20,80}
Tigris  secret key  tsec_  tsec_[A-Za-z0-9_+-]{48,80}
Tines  webhook  .tines.com/webhook/  https://[a-z0-9-]{1,60}\.tines\.com/webhook/[a-z0-9]{32}/[a-z0-9]{32}
Tinybird  token  p.eyJ  p\.eyJ1Ijog[A-Za-z0-9_-]{60,300}\.[A-Za-z0-9_-]{43}
Together  key  tgp_v1_  tgp_v1_[A-Za-z0-9_-]{43}
Tolgee  token  tgpak_,tgpat_  tgpa[kt]_[a-z0-9]{45,64}
Trigger.dev  key  tr_  tr_(?:dev|prod|stg|preview|pat)_(?:sk_)?[A-Za-z0-9]{20,40}
TrueNAS  key  -  [0-9]{1,4}-[A-Za-z0-9]{64}
Turbopuffer  key  tpuf_  tpuf_[A-Za-z0-9]{20,64}
Typeform  token  tfp_  tfp_[A-Za-z0-9_.=-]{40,59}
Ubidots  token  BBFF-,BBUS-  BB(?:FF|US)-[A-Za-z0-9]{30,32}
Unkey  root key  unkey_  unkey_[A-Za-z0-9]{20,60}
UpCloud  token  ucat_  ucat_[0-9A-Z]{24,32}
Val Town  token  vtwn_  vtwn_[A-Za-z0-9]{20,40}
Vault  older token  s.  s\.[A-Za-z0-9]{24}
Vault  recovery token  hvr.  hvr\.[A-Za-z0-9_-]{24,512}
Vercel  Blob token  vercel_blob_rw_  vercel_blob_rw_[A-Za-z0-9]{10,20}_[A-Za-z0-9]{20,40}
Vercel  token  vcp_,vci_,vca_,vcr_,vck_  vc[piark]_[A-Za-z0-9]{24,64}
Voiceflow  key  VF.  VF\.(?:(?:DM|WS)\.)?[a-f0-9]{24}\.[A-Za-z0-9]{16}
VolcEngine  access key id  AKLT  AKLT[A-Za-z0-9_-]{40,60}
Voyage  key  pa-  pa-[A-Za-z0-9_-]{43}
WakaTime  key  waka_  waka_%UUID%
Weights & Biases  key  wandb_v1_  wandb_v1_[A-Za-z0-9_]{60,100}
WooCommerce  secret  cs_  cs_[a-f0-9]{40}
Workato  token  -eyJ  wrka(?:[a-z]{2})?-eyJ[A-Za-z0-9_-]{8,400}\.[A-Za-z0-9_-]{16,400}\.[A-Za-z0-9_-]{64,400}
xAI  key  xai-  xai-[A-Za-z0-9_-]{70,90}
Xata  key  xau_,xao_  xa[uo]_[A-Za-z0-9]{32,36}
Xendit  key  xnd_production_,xnd_development_  xnd_(?:production|development)_[A-Za-z0-9]{56,72}
Yandex  access token  t1.  t1\.[A-Z0-9a-z_-]{1,400}={0,2}\.[A-Z0-9a-z_-]{86}={0,2}
Yandex  key  AQVN  AQVN[A-Za-z0-9_-]{35,38}
Z.ai  key  .  [a-f0-9]{32}\.[A-Za-z0-9]{16}
Zapier  webhook  hooks.zapier.com/  https://hooks\.zapier\.com/hooks/catch/[A-Za-z0-9]{4,10}/[A-Za-z0-9]{4,12}
Zoho  token  1000.  1000\.[a-f0-9]{32}\.[a-f0-9]{32}
Zuplo  key  zpka_  zpka_[a-f0-9]{32}_[a-f0-9]{8}
""")
