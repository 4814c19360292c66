/* A mock of the Objective-C runtime and of the parts of AppKit that reach the clipboard (see harness/platforms/pasteboard.py).
 *
 * It follows NSPasteboard.h and NSPasteboardItem.h, and aborts on an unknown selector, a receiver or argument of the
 * wrong class, an object used after its pool was drained, a leak, and a write without clearing first. */
#define _GNU_SOURCE
#include <assert.h>
#include <dirent.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

typedef struct Object {
    const char *class;
    int is_class, is_autoreleased, is_freed, count;
    char *text;
    struct Object *children[8], *next; /* of an item: type, content, type, ... */
} Object;

static Object *live, *pool, pasteboard = {.class = "NSPasteboard"};
static int folder = -1;
static long owned_change = -1;

static Object *create(const char *class) {
    Object *object = calloc(1, sizeof *object);
    object->class = class;
    object->next = live;
    return live = object;
}

static Object *autorelease(Object *object) {
    assert(pool && !object->is_autoreleased);
    object->is_autoreleased = 1;
    return object;
}

static int is(const Object *object, const char *class) {
    assert(object && !object->is_freed);
    return !object->is_class && !strcmp(object->class, class);
}

static int exists(const char *name) { return !faccessat(folder, name, F_OK, 0); }

static long count_changes(void) {
    struct stat found;
    return fstatat(folder, ".changes", &found, 0) ? 0 : found.st_size;
}

static void append(const char *name, const char *text) {
    int file = openat(folder, name, O_WRONLY | O_CREAT | O_APPEND, 0600);
    assert(write(file, text, strlen(text)) == (ssize_t)strlen(text));
    close(file);
}

static long clear(uintptr_t options) {
    assert(options <= 1);
    DIR *listing = fdopendir(openat(folder, ".", O_RDONLY));
    for (struct dirent *entry; (entry = readdir(listing));)
        if (entry->d_name[0] != '.') unlinkat(folder, entry->d_name, 0);
    closedir(listing);
    unlinkat(folder, ".host-only", 0);
    if (options) append(".host-only", "");
    append(".changes", ".");
    return owned_change = count_changes();
}

static Object *read_string(const char *type) {
    int file = openat(folder, type, O_RDONLY);
    if (file < 0) return NULL;
    Object *string = autorelease(create("NSString"));
    string->text = calloc(1, 4096);
    assert(read(file, string->text, 4095) >= 0);
    close(file);
    return string;
}

static Object *open_pasteboard(void) {
    char path[4096];
    snprintf(path, sizeof path, "%s/Library", getenv("HOME"));
    mkdir(path, 0700);
    mkdir(strcat(path, "/Pasteboard"), 0700);
    if (folder < 0) folder = open(path, O_RDONLY);
    return exists(".absent") ? NULL : &pasteboard;
}

static int write_objects(Object *array) {
    assert(is(array, "NSArray") && is(array->children[0], "NSPasteboardItem"));
    if (exists(".rejects")) return 0;
    assert(owned_change == count_changes());
    Object *item = array->children[0];
    for (int at = 0; at < item->count; at += 2) append(item->children[at]->text, item->children[at + 1]->text);
    return 1;
}

void *objc_getClass(const char *name) {
    Object *class = calloc(1, sizeof *class);
    class->class = strdup(name);
    class->is_class = 1;
    return class;
}

const char *sel_registerName(const char *name) { return strdup(name); }

#define CLASS_METHOD(name, wanted) (self->is_class && !strcmp(self->class, name) && !strcmp(selector, wanted))
#define METHOD(name, wanted) (is(self, name) && !strcmp(selector, wanted))

/* All arguments and results are integers or pointers, which travel in the same registers whatever their number. */
intptr_t objc_msgSend(Object *self, const char *selector, void *first, void *second, void *third) {
    if (!self) return 0;
    if (CLASS_METHOD("NSAutoreleasePool", "new")) return (intptr_t)(pool = create(self->class));
    if (CLASS_METHOD("NSString", "alloc") || CLASS_METHOD("NSPasteboardItem", "new"))
        return (intptr_t)create(self->class);
    if (CLASS_METHOD("NSPasteboard", "generalPasteboard")) return (intptr_t)open_pasteboard();
    if (CLASS_METHOD("NSArray", "arrayWithObject:")) {
        Object *array = autorelease(create(self->class));
        assert(first);
        array->children[0] = first;
        return (intptr_t)array;
    }
    if (METHOD("NSString", "autorelease") || METHOD("NSPasteboardItem", "autorelease"))
        return (intptr_t)autorelease(self);
    if (METHOD("NSAutoreleasePool", "drain")) {
        for (; live; live = live->next) {
            assert(live == pool || live->is_autoreleased || live->is_freed);
            live->is_freed = 1;
        }
        return (intptr_t)(pool = NULL);
    }
    if (METHOD("NSString", "initWithBytes:length:encoding:")) {
        assert((uintptr_t)third == 4);
        self->is_freed = memchr(first, 0xFF, (size_t)second) != NULL; /* never in UTF-8 */
        self->text = strndup(first, (size_t)second);
        return self->is_freed ? 0 : (intptr_t)self;
    }
    if (METHOD("NSString", "UTF8String")) return (intptr_t)self->text;
    if (METHOD("NSPasteboardItem", "setString:forType:")) {
        assert(is(first, "NSString") && is(second, "NSString") && self->count < 8);
        self->children[self->count++] = second;
        self->children[self->count++] = first;
        return 1;
    }
    if (METHOD("NSPasteboard", "prepareForNewContentsWithOptions:")) return clear((uintptr_t)first);
    if (METHOD("NSPasteboard", "clearContents")) return clear(0);
    if (METHOD("NSPasteboard", "changeCount")) return count_changes();
    if (METHOD("NSPasteboard", "writeObjects:")) return write_objects(first);
    if (METHOD("NSPasteboard", "stringForType:") && is(first, "NSString"))
        return (intptr_t)read_string(((Object *)first)->text);
    fprintf(stderr, "%s: unrecognized selector %s\n", self->class, selector);
    abort();
}
