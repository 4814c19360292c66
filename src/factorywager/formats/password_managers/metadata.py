"""The fields of a password manager's export that are not stored. Every other filled field is a secret.

The labels come from sample exports, and from the importers of Bitwarden, Proton Pass and pass-import.
"""

from collections.abc import Iterable, Sequence
from typing import Final

from factorywager.formats.columns import fold_name, is_password_name

from .items import FREE_TEXT_LABELS, fold_label


def _fold_all(text: str) -> frozenset[str]:
    return frozenset(map(fold_name, text.split(",")))


_USERS: Final = _fold_all(
    "user,username,user id,login,login name,login username,item username,secondary login,username value,"
    "email,email address,mail,item email,alias email,"
    "Benutzer,Benutzername,identifiant,utilisateur,nom d'utilisateur,usuario,nombre de usuario,utente,nome utente,"
    "gebruikersnaam,användarnamn,brugernavn,brukernavn,käyttäjätunnus,użytkownik,kullanıcı adı,логин,"  # noqa: RUF001
    "имя пользователя,用户名,ユーザー名,사용자 이름"
)
_SITES: Final = _fold_all(
    "url,urls,uri,uris,site,website,website address,site url,login url,login urls,login uri,match url,secret url,"
    "password url,additional urls,autofill urls,origin url,action url,console login link,console sign-in url,"
    "domain,host,hostname,KP2A_URL,Webseite,site web,sitio,sitio web,sito,сайт,网址"
)
_PLACES: Final = _fold_all(
    "origin,form action origin,realm,http realm,signon realm,federation url,scheme,match,href,"
    "server,port,database,db,dbname,service,environment,env,region,role,account,rp id,rp name,platform specific"
)
_TITLES: Final = _fold_all(
    "name,title,subtitle,ainfo,label,field name,nickname,display name,user display name,entry name,item name,"
    "site name,secret name,password name"
)
_FOLDERS: Final = _fold_all(
    "folder,folders,folder name,shared folder,shared folders,group,groups,grouping,group name,group parent,"
    "collections,category,tag,tags,vault,chamber name,section,scope,Ordner,Gruppe,Kategorie,dossier,carpeta"
)
_TYPES: Final = _fold_all(
    "type,kind,object,purpose,entry type,model type,field type,template type,password type,card type,note type,"
    "secret type,classification,language,version,model version,content format version,tk export version,"
    "key type,key algorithm,key curve,icon,icon url,color,hex color,order,entropy,strength"
)
_IDENTIFIERS: Final = _fold_all(
    "id,uid,uuid,guid,item id,item uuid,share id,folder id,group id,parent uuid,organization id,collection ids,"
    "linked id,reference,references,last edited by,public key,key fingerprint"
)
_DATES: Final = _fold_all(
    "created,created at,created time,created date,creation date,creation time,create time,date created,time created,"
    "changed,modified,modified at,modified date,modify time,date modified,last modified,last modification,"
    "updated,updated at,value updated at,revision date,last revision,password revision date,time password changed,"
    "last used,last used date,date last used,time last used,last use time,times used,date synced,"
    "deleted date,archived date,delete time,expire time"
)
_FLAGS: Final = _fold_all(
    "fav,favorite,favourite,is favorite,pinned,archived,trashed,deleted,hidden,sensitive,reprompt,preferred,"
    "auto submit,autologin,protected with password,subdomain only,blacklisted by user,skip zero click,"
    "generation upload status,share count"
)
# Labels that say what a login is for, and labels that describe its owner.
_PURPOSES: Final = _SITES | _fold_all("title,label,service,account,application,app,system,Titel,Dienst,titre,título")
_PEOPLE: Final = _fold_all(
    "first name,last name,full name,given name,family name,surname,job title,department,phone,avatar,role,roles,"
    "is admin,is staff,is superuser,is active,last login,date joined,email verified at,remember token"
)
_OWN_LABELS: Final = _PLACES | _TITLES | _FOLDERS | _TYPES | _IDENTIFIERS | _DATES | _FLAGS
_IDENTITY_TYPES: Final = _fold_all("identity,address,email")  # the latter two are LastPass's and Dashlane's
# A checkbox, a list of who has 2FA, and an empty list of custom fields.
_EMPTY_VALUES: Final = frozenset({"", "true", "false", "yes", "no", "[]", "{}", '{"extrafields":[]}'})


def has_site_label(labels: Iterable[str]) -> bool:
    """Whether one of these labels means a URL or a site."""
    return not _SITES.isdisjoint(map(fold_label, labels))


def is_list_of_users(labels: Sequence[str]) -> bool:
    """Whether records with these labels, in this order, are one system's users, and not a person's logins."""
    folded = [fold_label(label) for label in labels]
    begins_with_user = not (_USERS | _PEOPLE | {"id"}).isdisjoint(folded[:1])
    describes_people = not _PEOPLE.isdisjoint(folded)
    # Either sign alone occurs in exports: Dashlane begins with the user name, and NordPass has addresses.
    if not _PURPOSES.isdisjoint(folded):
        return begins_with_user and describes_people
    return begins_with_user or describes_people


def is_metadata_label(label: str, *, is_custom: bool = False) -> bool:
    """Whether the fields with this label only describe their item.

    Args:
        is_custom: whether the user chose the label. A field that a user calls "ID" or "Group" may hold anything.
    """
    folded = fold_label(label).rstrip("0123456789")  # Dashlane has `username2`
    if folded in _USERS or folded in _SITES:
        return True
    return not is_custom and folded in _OWN_LABELS


def is_identity(label: str, value: str) -> bool:
    """Whether this field says that its item describes a person."""
    return fold_label(label) in ("type", "notetype") and fold_name(value) in _IDENTITY_TYPES


def is_metadata(label: str, value: str, *, is_custom: bool = False, in_identity: bool = False) -> bool:
    """Whether a field that the export does not mark as a secret can be left out; see `is_metadata_label`.

    Args:
        in_identity: whether the item describes a person. Its email address is then content, and names no login.
    """
    if in_identity and fold_label(label) in _USERS:
        return not value.strip()
    if fold_label(label) in FREE_TEXT_LABELS or is_password_name(label):
        return not value.strip()
    return value.strip().lower() in _EMPTY_VALUES or is_metadata_label(label, is_custom=is_custom)
