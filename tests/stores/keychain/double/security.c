/* The double of Security: see double.h.  The keychains are files in a directory (items.c), so that processes share them.
 * Which keychain a call concerns, and what stands between a caller and a value, are as in Apple's Security-61901
 * (SecItem.cpp, StorageManager.cpp, securityd's acls.cpp). */

#include "double.h"
#include "items.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { UNDOCUMENTED = -4242, PARAMETER = -50, CANCELED = -128, AUTHENTICATION = -25293, DUPLICATE = -25299,
       NOT_FOUND = -25300, NO_DEFAULT = -25307, NOT_ALLOWED = -25308, READ_ONLY = -61, NOT_THE_OWNER = -25244 };

#define CONSTANTS(each) \
    each(kSecClass) each(kSecClassGenericPassword) each(kSecAttrService) each(kSecAttrAccount) each(kSecAttrAccess) \
    each(kSecAttrCreationDate) each(kSecAttrModificationDate) each(kSecValueData) each(kSecReturnData) \
    each(kSecReturnAttributes) each(kSecMatchLimit) each(kSecMatchLimitOne) each(kSecMatchLimitAll) \
    each(kSecMatchSearchList) each(kSecACLAuthorizationDecrypt) each(kSecCodeInfoFlags) each(kSecCodeInfoIdentifier) \
    each(kSecCodeInfoTeamIdentifier)

#define DECLARE(name) Object *name;
#define FILL_IN(name) name = double_constant(#name);
CONSTANTS(DECLARE)
__attribute__((constructor)) static void set_up(void) { CONSTANTS(FILL_IN) }

/* Whether this process may be shown a dialog; as in the original, a setting of the process and not of a call. */
static _Atomic Boolean interaction = 1;

/* --- what a query may say ------------------------------------------------------------------------------------ */

typedef struct { Object **key; CFTypeID type; } Allowed;

static const Allowed ENTRY[] = {{&kSecClass, STRING}, {&kSecAttrService, STRING}, {&kSecAttrAccount, STRING}, {0}};
static const Allowed PLACE[] = {{&kSecMatchSearchList, ARRAY}, {0}};
static const Allowed CONTENT[] = {{&kSecValueData, DATA}, {&kSecAttrAccess, ACCESS}, {0}};
static const Allowed ANSWER[] = {
    {&kSecReturnData, BOOLEAN}, {&kSecReturnAttributes, BOOLEAN}, {&kSecMatchLimit, STRING},
    {&kSecMatchSearchList, ARRAY}, {0}};

static int allows(const Allowed *allowed, const Object *key, Object *value, const char *call) {
    for (; allowed->key != NULL; allowed++) {
        if (*allowed->key != key) continue;
        double_check(value, allowed->type, call);
        return 1;
    }
    return 0;
}

static Object *checked(Object *query, const Allowed *first, const Allowed *second, const char *call) {
    double_check(query, DICTIONARY, call);
    for (CFIndex at = 0; at < query->length; at++) {
        Object *key = query->keys[at], *value = query->values[at];
        if (!(first != NULL && allows(first, key, value, call)) && !(second != NULL && allows(second, key, value, call)))
            double_abort("%s was given the key %.*s, which is not for it", call, (int)key->length, key->bytes);
    }
    if (first == ENTRY && double_find(query, kSecClass) != kSecClassGenericPassword)
        double_abort("%s: the class is not that of generic passwords", call);
    return query;
}

static Key key_of(const Object *query) {
    const Object *service = double_find(query, kSecAttrService), *account = double_find(query, kSecAttrAccount);
    return (Key){service ? (char *)service->bytes : NULL, service ? service->length : 0,
                 account ? (char *)account->bytes : NULL, account ? account->length : 0};
}

/* --- keychains ----------------------------------------------------------------------------------------------- */

/* Those that a query searches, in order. */
static Object *searched(const Object *query) {
    Object *given = query ? double_find(query, kSecMatchSearchList) : NULL;
    Object *array = double_make(ARRAY);
    array->values = calloc(8, sizeof *array->values);
    if (given != NULL) {
        for (; array->length < given->length; array->length++) {
            double_hold(double_check(given->values[array->length], KEYCHAIN, "a search list"));
            array->values[array->length] = given->values[array->length];
        }
        return array;
    }
    Settings settings = settings_read();
    char *rest = NULL;
    for (char *name = strtok_r(settings.no_default ? (char[]){""} : settings.search, ",", &rest); name != NULL;
         name = strtok_r(NULL, ",", &rest))
        array->values[array->length++] = double_keychain(name);
    return array;
}

static const char *name_of(const Object *keychain) { return (const char *)keychain->bytes; }

/* The first of them that has the item; NULL if none has. */
static const char *holder(Object *keychains, Key key) {
    if (key.service == NULL || key.account == NULL) double_abort("a change would concern more than one item");
    for (CFIndex at = 0; at < keychains->length; at++)
        if (items_read(name_of(keychains->values[at]), key, NULL)) return name_of(keychains->values[at]);
    return NULL;
}

/* --- what stands between a caller and a secret ---------------------------------------------------------------- */

/* 0, or the status with which a call ends that needs a dialog: the dialog is answered as the test has arranged. */
static OSStatus ask(const char *setting, Settings settings) {
    /* Globals.cpp: without dialogs a keychain is unlocked with credentials that say so, an item with empty ones */
    if (!interaction) return setting != NULL ? NOT_ALLOWED : AUTHENTICATION;
    settings_count("dialogs");
    if (strcmp(settings.answer, "cancel") == 0) return CANCELED;
    if (strcmp(settings.answer, "refuse") == 0) return AUTHENTICATION;
    while (strcmp(settings.answer, "allow") != 0) { /* nobody is there, until the test says otherwise */
        usleep(2000);
        settings = settings_read();
        if (strcmp(settings.answer, "cancel") == 0) return CANCELED;
    }
    if (setting != NULL) settings_change(setting, "0");
    return 0;
}

static OSStatus enter(const char *call) {
    Settings settings = settings_read();
    return strcmp(settings.failing, call) == 0 ? settings.status : 0;
}

static OSStatus unlock(void) {
    Settings settings = settings_read();
    return settings.locked ? ask("locked", settings) : 0;
}

static int is_read_only(const char *keychain) { return strcmp(settings_read().read_only, keychain) == 0; }

/* Partition lists are in keychains below ~/Library/Keychains only (ssblob.cpp, getCurrentVersionForDb). */
static int is_elsewhere(const char *keychain) { return strncmp(keychain, "elsewhere", 9) == 0; }

static OSStatus decrypt(const char *keychain, const Item *item) {
    int listed = item->anyone || strcmp(item->owner, settings_identity()) == 0;
    int of_the_signer = is_elsewhere(keychain) || strcmp(item->partition, settings_signer()) == 0;
    OSStatus status = unlock();
    return status != 0 || (listed && of_the_signer) ? status : ask(NULL, settings_read());
}

/* --- items --------------------------------------------------------------------------------------------------- */

/* Into the default keychain, and no other is looked at. */
OSStatus SecItemAdd(Object *attributes, Object **result) {
    checked(attributes, ENTRY, CONTENT, "SecItemAdd");
    if (result != NULL) double_abort("SecItemAdd: no result was expected to be asked for");
    Object *data = double_find(attributes, kSecValueData), *access = double_find(attributes, kSecAttrAccess);
    Key key = key_of(attributes);
    if (data == NULL || key.service == NULL || key.account == NULL) return PARAMETER;
    OSStatus status = enter("SecItemAdd");
    if (status != 0) return status;
    Settings settings = settings_read();
    if (settings.no_default) return NOT_ALLOWED; /* defaultKeychainUI would make one in a dialog, which nobody answers */
    if (is_read_only(settings.standard)) return READ_ONLY;
    if ((status = unlock()) != 0) return status;
    /* access: its one control list; `number` says whether that names no application, which means any */
    int anyone = access != NULL && access->values[0]->number == 1;
    int lock = items_lock();
    status = items_read(settings.standard, key, NULL) ? DUPLICATE : 0;
    if (status == 0)
        items_write(settings.standard, key, (Item){.data = (char *)data->bytes, .length = data->length, .anyone = anyone});
    items_unlock(lock);
    return status;
}

/* The first match.  Its access list stays, and its partition list becomes that of the caller (Item.cpp, updateSSGroup). */
OSStatus SecItemUpdate(Object *query, Object *changes) {
    checked(query, ENTRY, PLACE, "SecItemUpdate");
    Object *data = double_find(checked(changes, CONTENT, NULL, "SecItemUpdate"), kSecValueData);
    OSStatus status = enter("SecItemUpdate");
    if (status != 0) return status;
    Key key = key_of(query);
    Object *keychains = searched(query);
    if (holder(keychains, key) != NULL) status = unlock();
    Item item;
    int lock = items_lock();
    const char *keychain = holder(keychains, key);
    if (status == 0) status = keychain == NULL ? NOT_FOUND : is_read_only(keychain) ? READ_ONLY : 0;
    if (status == 0 && data != NULL) {
        items_read(keychain, key, &item);
        Item changed = item;
        changed.data = (char *)data->bytes;
        changed.length = data->length;
        items_write(keychain, key, changed);
        item_forget(&item);
    }
    items_unlock(lock);
    double_drop(keychains);
    return status;
}

/* The first match, unless another program owns it. */
OSStatus SecItemDelete(Object *query) {
    checked(query, ENTRY, PLACE, "SecItemDelete");
    OSStatus status = enter("SecItemDelete");
    if (status != 0) return status;
    Key key = key_of(query);
    Object *keychains = searched(query);
    Item item;
    int lock = items_lock();
    const char *keychain = holder(keychains, key);
    status = keychain == NULL ? NOT_FOUND : is_read_only(keychain) ? READ_ONLY : 0;
    if (status == 0) {
        items_read(keychain, key, &item);
        if (!item.anyone && strcmp(item.owner, settings_identity()) != 0) status = NOT_THE_OWNER;
        item_forget(&item);
    }
    if (status == 0) items_remove(keychain, key);
    items_unlock(lock);
    double_drop(keychains);
    return status;
}

static Object *moment(long seconds) {
    Object *date = double_make(DATE);
    date->number = (double)seconds - 978307200.0; /* since 2001; whole seconds, as the file keychain keeps them */
    return date;
}

static Object *dictionary_of(int count, Object **keys, Object **values) {
    Object *dictionary = double_make(DICTIONARY);
    dictionary->keys = calloc((size_t)count + 1, sizeof *keys);
    dictionary->values = calloc((size_t)count + 1, sizeof *values);
    for (int at = 0; at < count; at++) {
        if (values[at] == NULL) continue;
        dictionary->keys[dictionary->length] = keys[at];
        dictionary->values[dictionary->length++] = values[at]; /* the only owner of what was made for it */
    }
    return dictionary;
}

static Object *attributes_of(const Item *item) {
    Object *keys[] = {kSecClass, kSecAttrService, kSecAttrAccount, kSecAttrCreationDate, kSecAttrModificationDate};
    Object *values[] = {
        kSecClassGenericPassword, item->service ? double_string(item->service, item->service_length) : NULL,
        item->account ? double_string(item->account, item->account_length) : NULL, moment(item->created),
        moment(item->modified)};
    return dictionary_of(5, keys, values);
}

static int matches(Key wanted, const Item *item) {
    return (wanted.service == NULL || (wanted.service_length == item->service_length &&
                                       memcmp(wanted.service, item->service, (size_t)item->service_length) == 0)) &&
           (wanted.account == NULL || (wanted.account_length == item->account_length &&
                                       memcmp(wanted.account, item->account, (size_t)item->account_length) == 0));
}

OSStatus SecItemCopyMatching(Object *query, Object **result) {
    checked(query, ENTRY, ANSWER, "SecItemCopyMatching");
    if (result == NULL) double_abort("SecItemCopyMatching has nowhere to put the result");
    int data = double_find(query, kSecReturnData) != NULL, all = double_find(query, kSecMatchLimit) == kSecMatchLimitAll;
    if (data == (double_find(query, kSecReturnAttributes) != NULL)) return PARAMETER;
    if (all && data) return PARAMETER;
    OSStatus status = enter("SecItemCopyMatching");
    if (status != 0) return status;
    Key wanted = key_of(query);
    Object *array = double_make(ARRAY), *keychains = searched(query);
    for (CFIndex each = 0; each < keychains->length; each++) {
        const char *keychain = name_of(keychains->values[each]);
        int lock = items_lock();
        Item *items;
        int count = items_all(keychain, &items);
        items_unlock(lock); /* nobody waits for another's dialog */
        array->values = realloc(array->values, (size_t)(array->length + count + 1) * sizeof *array->values);
        for (int at = 0; at < count; at++) {
            Item *item = &items[at];
            if (status == 0 && matches(wanted, item) && (all || array->length == 0)) {
                if (!data) {
                    array->values[array->length++] = attributes_of(item);
                } else if ((status = decrypt(keychain, item)) == 0) {
                    extern Object *CFDataCreate(void *, const uint8_t *, CFIndex);
                    array->values[array->length++] = CFDataCreate(NULL, (uint8_t *)item->data, item->length);
                }
            }
            item_forget(item);
        }
        free(items);
    }
    double_drop(keychains);
    if (status == 0 && array->length == 0) status = NOT_FOUND;
    if (status == 0) *result = all ? array : array->values[0];
    if (status == 0 && !all) array->length = 0; /* handed over */
    if (status != 0 || !all) double_drop(array);
    return status;
}

/* --- access -------------------------------------------------------------------------------------------------- */

OSStatus SecAccessCreate(Object *descriptor, Object *trusted, Object **access) {
    double_check(descriptor, STRING, "SecAccessCreate");
    if (trusted != NULL) double_check(trusted, ARRAY, "SecAccessCreate");
    OSStatus status = enter("SecAccessCreate");
    if (status != 0) return status;
    *access = double_make(ACCESS);
    (*access)->values = calloc(1, sizeof(Object *));
    (*access)->values[0] = double_make(ACL); /* no list of trusted applications: the one that creates the item */
    (*access)->length = 1;
    return 0;
}

Object *SecAccessCopyMatchingACLList(Object *access, Object *authorization) {
    double_check(access, ACCESS, "SecAccessCopyMatchingACLList");
    if (authorization != kSecACLAuthorizationDecrypt) return NULL;
    Object *array = double_make(ARRAY);
    array->values = calloc(1, sizeof(Object *));
    array->values[0] = access->values[0];
    array->length = 1;
    double_hold(access->values[0]);
    return array;
}

OSStatus SecACLSetContents(Object *list, Object *applications, Object *description, uint16_t prompt) {
    double_check(list, ACL, "SecACLSetContents");
    double_check(description, STRING, "SecACLSetContents");
    if (prompt != 0) double_abort("SecACLSetContents: a prompt was asked for");
    list->number = applications == NULL; /* here, unlike above, no list means any application */
    return 0;
}

/* --- the keychain, and the process --------------------------------------------------------------------------- */

OSStatus SecKeychainGetUserInteractionAllowed(Boolean *allowed) {
    *allowed = interaction;
    return 0;
}

OSStatus SecKeychainSetUserInteractionAllowed(Boolean allowed) {
    if (allowed > 1) double_abort("SecKeychainSetUserInteractionAllowed was given no Boolean");
    interaction = allowed;
    return 0;
}

OSStatus SecKeychainCopyDefault(Object **keychain) {
    OSStatus status = enter("SecKeychainCopyDefault");
    Settings settings = settings_read();
    if (status == 0 && settings.no_default) status = NO_DEFAULT;
    if (status == 0) *keychain = double_keychain(settings.standard);
    return status;
}

OSStatus SecKeychainCopySearchList(Object **keychains) {
    *keychains = searched(NULL);
    return 0;
}

OSStatus SecKeychainGetStatus(Object *keychain, uint32_t *status) {
    double_check(keychain, KEYCHAIN, "SecKeychainGetStatus");
    *status = settings_read().locked ? 2 : 7; /* 1 unlocked, 2 readable, 4 writable */
    return 0;
}

OSStatus SecKeychainGetPath(Object *keychain, uint32_t *room, char *path) {
    double_check(keychain, KEYCHAIN, "SecKeychainGetPath");
    char text[200];
    const char *folder = is_elsewhere(name_of(keychain)) ? "/private/tmp" : "/Users/made-up/Library/Keychains";
    snprintf(text, sizeof text, "%s/%s.keychain-db", folder, name_of(keychain));
    if (*room < strlen(text)) return -25301;
    *room = (uint32_t)strlen(text);
    memcpy(path, text, *room); /* without a NUL, as in the original */
    return 0;
}

Object *SecCopyErrorMessageString(OSStatus status, void *reserved) {
    if (reserved != NULL) double_abort("SecCopyErrorMessageString: its second argument is reserved");
    if (status != UNDOCUMENTED) return NULL;
    const char *text = "A made-up message of the system.";
    return double_string(text, (CFIndex)strlen(text));
}

OSStatus SecCodeCopySelf(uint32_t flags, Object **code) {
    if (flags != 0) double_abort("SecCodeCopySelf: its flags are reserved");
    OSStatus status = enter("SecCodeCopySelf");
    if (status == 0) *code = double_make(CODE);
    return status;
}

OSStatus SecCodeCopySigningInformation(Object *code, uint32_t flags, Object **information) {
    double_check(code, CODE, "SecCodeCopySigningInformation");
    if (flags != 2) double_abort("SecCodeCopySigningInformation: its flags are not kSecCSSigningInformation");
    Settings settings = settings_read();
    int signed_ = strcmp(settings.signature, "none") != 0, adhoc = strcmp(settings.signature, "adhoc") == 0;
    Object *number = signed_ ? double_make(NUMBER) : NULL;
    if (number != NULL) number->number = adhoc ? 0x20002 : 0x10000;
    Object *keys[] = {kSecCodeInfoIdentifier, kSecCodeInfoFlags, kSecCodeInfoTeamIdentifier};
    Object *values[] = {signed_ ? double_string("org.python.python", 17) : NULL, number,
                        signed_ && !adhoc ? double_string("BMM5U3QVKW", 10) : NULL};
    *information = dictionary_of(3, keys, values);
    return 0;
}
