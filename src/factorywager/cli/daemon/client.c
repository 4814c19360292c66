/* The commands `fw`, `factorywager`, `git-credential-factorywager` and `docker-credential-factorywager`.
 *
 * Asks the server (server.py) what the command prints, or becomes.  Without a whole answer it becomes the plain program,
 * `factorywager-plain`, which lies beside it and knows everything else.  Once it has written a byte, the command
 * is never run again.  Source: docs/adr/0030-daemon.md.
 */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/keyctl.h>
#include <poll.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

enum { LONGEST = 1 << 22, LONGEST_INPUT = 1 << 14 }; /* bytes of an answer, and of a tool's request */
enum { PATIENCE = 5000, INPUT_PATIENCE = 1000 };     /* ms; a worker ends after 5 seconds */
enum { NOTICEABLE = 100 };                           /* ms of waiting, from which it counts towards --timeout */
enum { UNKNOWN = 126, STOPPED = 130, CLOSED = 141 }; /* exit statuses, as cli/main.py has them */

/* An answer is some output, and the exit status; or a program's path and arguments, and its variables. */
struct piece {
    uint32_t kind, size;
};
enum { STATUS = 0, STDOUT = 1, STDERR = 2, ARGUMENTS = 3, VARIABLES = 4 };
enum { COMPLETIONS = 8 }; /* the descriptor at which argcomplete's scripts expect their answer */

static char self[4096];  /* the path of this file, without links */
static const char *name; /* the path by which it was started */
static long long begun;  /* ms */
static int patience;     /* ms after `begun`, when the plain program takes over */

static int is(const char *text, const char *other) { return text && !strcmp(text, other); }

/* --- the deadline ------------------------------------------------------------------------------------------------ */

static long long now(void) {
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return time.tv_sec * 1000LL + time.tv_nsec / 1000000;
}

/* A quarter of --timeout at most, so that the plain program has the rest.  An option of `run`'s command that has the
 * same name can only shorten the wait. */
static int choose_patience(char **argv) {
    double chosen = PATIENCE;
    for (; *argv && !is(*argv, "--"); argv++) {
        const char *seconds = is(*argv, "--timeout") ? argv[1] : strncmp(*argv, "--timeout=", 10) ? NULL : *argv + 10;
        double quarter = seconds ? strtod(seconds, NULL) * 1000 / 4 : 0;
        if (quarter > 0 && quarter < chosen) chosen = quarter;
    }
    return (int)chosen;
}

/* Wait until there is something to read; returns 0 if our patience ends first. */
static int wait_to_read(int descriptor) {
    long long left = begun + patience - now();
    return poll(&(struct pollfd){.fd = descriptor, .events = POLLIN}, 1, left > 0 ? left : 0) == 1;
}

/* --- the plain program ------------------------------------------------------------------------------------------- */

static int exists(const char *root, const char *path) {
    char whole[sizeof self + 64];
    snprintf(whole, sizeof whole, "%s/%s", root, path);
    return !access(whole, F_OK);
}

/* Whether a virtual environment's Python is gone, or is now a version that has no packages there. */
static int has_lost_python(const char *root) {
    char link[sizeof self + 32], target[PATH_MAX], packages[64], threaded[64];
    int minor;
    snprintf(link, sizeof link, "%s/bin/python", root);
    if (!realpath(link, target)) return errno == ENOENT;
    if (sscanf(strrchr(target, '/'), "/python3.%d", &minor) != 1) return 0;
    snprintf(packages, sizeof packages, "lib/python3.%d", minor);
    snprintf(threaded, sizeof threaded, "lib/python3.%dt", minor);
    return !exists(root, packages) && !exists(root, threaded);
}

/* If an upgrade of Python has broken the virtual environment around this file, say how to repair it, and return 1. */
static int report_lost_python(void) {
    char root[sizeof self];
    strcpy(root, self);
    for (int i = 0; i < 2; i++) *(strrchr(root, '/') ?: root) = 0;
    if (!exists(root, "pyvenv.cfg") || !exists(root, "bin/factorywager-plain") || !has_lost_python(root)) return 0;
    fprintf(stderr, "error: the Python that FactoryWager was installed with is gone, probably after an upgrade (%s). "
                    "Your secrets are safe: they are not kept there.\n", root);
    const char *package = strrchr(root, '/') ? strrchr(root, '/') + 1 : root;
    if (exists(root, "pipx_metadata.json"))
        fprintf(stderr, "hint: run `pipx reinstall %s --python python3.15`, or name a later Python\n", package);
    else if (exists(root, "uv-receipt.toml"))
        fprintf(stderr, "hint: run `uv tool install --compile-bytecode --force SOURCE`, "
                        "with the path or URL that you installed from "
                        "(see uv-receipt.toml in that directory)\n"); /* `uv tool upgrade` no longer finds it */
    else
        fprintf(stderr, "hint: in that directory, run `rm bin/python* && python3.15 -m venv .`, or use a later Python; "
                        "then install FactoryWager again with bin/pip, from the same source as before\n");
    return 1;
}

/* Execute `factorywager-plain`, from this directory, or from that of the link through which we were found. */
static void execute_plain(char **argv) {
    const char *places[] = {self, name};
    for (int i = 0; i < 2; i++) {
        char path[sizeof self + 32];
        const char *slash = strrchr(places[i], '/');
        snprintf(path, sizeof path, "%.*sfactorywager-plain", slash ? (int)(slash + 1 - places[i]) : 0, places[i]);
        execv(path, argv);
    }
    execvp("factorywager-plain", argv); /* this file is a copy, for example in ~/bin */
}

/* Become the plain program.  `option`, if there is one, tells it what has happened here (plain.py). */
static int plain(int argc, char **argv, const char *option, long long number) {
    char *words[argc + 3], **next = words, text[64];
    *next++ = "factorywager-plain";
    if (option) {
        snprintf(text, sizeof text, "%s=%lld", option, number);
        *next++ = text;
    }
    *next++ = (char *)name;
    for (int i = 1; i <= argc; i++) *next++ = argv[i];
    if (report_lost_python()) return UNKNOWN;
    execute_plain(words);
    fprintf(stderr, "error: cannot run factorywager-plain, which must be in the same directory as %s\n", self);
    return UNKNOWN;
}

/* --- the server -------------------------------------------------------------------------------------------------- */

/* Whether the beginning of a file has this text. */
static int contains(const char *path, const char *wanted) {
    char text[1024] = "";
    int file = open(path, O_RDONLY | O_CLOEXEC);
    ssize_t size = read(file, text, sizeof text - 1);
    close(file);
    return size > 0 && strstr(text, wanted);
}

/* First processes of PID namespaces that do not wait for orphans before they exit, unlike bubblewrap and Firejail. */
static const char *const KNOWN_INITS[] = {
    "systemd", "s6-svscan", "runsvdir", "supervisord",                        /* whole systems, such as WSL or LXC */
    "docker-init", "podman-init", "tini", "dumb-init", "catatonit", "pause",  /* `docker run --init`, pods */
    "sleep", "tail", "sh", "ash", "dash", "bash", "zsh",                      /* dev containers */
};

static int has_known_init(void) {
    char found[32] = "";
    int file = open("/proc/1/comm", O_RDONLY | O_CLOEXEC);
    ssize_t size = read(file, found, sizeof found - 1);
    close(file);
    if (size > 0) found[size - 1] = 0; /* the newline */
    for (size_t i = 0; i < sizeof KNOWN_INITS / sizeof *KNOWN_INITS; i++)
        if (is(found, KNOWN_INITS[i])) return 1;
    return 0;
}

/* Whether a process that we leave behind holds nothing up.  A tracer (`strace -f`) waits for all of them, and so may
 * the first process of a PID namespace. */
static int may_leave_process(void) {
    struct stat namespace;
    char number[16] = "";
    if (!contains("/proc/self/status", "\nTracerPid:\t0\n") || stat("/proc/self/ns/pid", &namespace)) return 0;
    if (namespace.st_ino == 0xEFFFFFFC) return 1; /* PROC_PID_INIT_INO of linux/proc_ns.h */
    int is_own_proc = readlink("/proc/self", number, sizeof number - 1) > 0 && atoi(number) == getpid();
    return is_own_proc && has_known_init();
}

/* Start the server: nobody's child here, with nothing of ours open. */
static void start_server(char *path) {
    pid_t child = fork();
    if (child == 0) {
        if (fork() == 0) {
            int null = open("/dev/null", O_RDWR);
            for (int i = 0; i < 3; i++) dup2(null, i);
            syscall(SYS_close_range, 3, ~0U, 0);
            setsid();
            if (chdir("/") == 0) execute_plain((char *[]){"factorywager-plain", "serve", path, NULL});
        }
        _exit(0);
    }
    waitpid(child, NULL, 0);
}

/* --- the question ------------------------------------------------------------------------------------------------ */

/* Whether git or docker asks for a credential.  Both always send a request on standard input; other tools may not. */
static int is_helper(char **argv) {
    const char *slash = strrchr(name, '/');
    if (strstr(slash ? slash : name, "-credential-")) return 1;
    return is(argv[1], "helper") && (is(argv[2], "git") || is(argv[2], "docker"));
}

static int is_completing(void) { return getenv("_ARGCOMPLETE") != NULL; }

/* Whether `fw` has to stay, to mask the output.  A worker would find that out only after all its work. */
static int is_masking(char **argv) {
    for (; *argv && !is(*argv, "--"); argv++)
        if (is(*argv, "--mask")) return 1;
    return 0;
}

static int is_served(int argc, char **argv) {
    const char *last = argv[argc - 1];
    if (is_completing()) /* PowerShell and old scripts want their answer in a file or on standard output */
        return !getenv("_ARGCOMPLETE_STDOUT_FILENAME") && !getenv("_ARGCOMPLETE_WORDS") && !getenv("_ARC_DEBUG") &&
               fcntl(COMPLETIONS, F_GETFD) >= 0;
    if (is_helper(argv)) return is(last, "get") || is(last, "store"); /* git stores what it has got, after each use */
    if (is(argv[1], "run")) return !is_masking(argv);
    return is(argv[1], "get") || is(argv[1], "hook") || is(argv[1], "list");
}

/* Whether the loader injects a library.  It may read any variable at the start, as libfaketime reads FAKETIME. */
static int has_injected_library(void) {
    const char *preload = getenv("LD_PRELOAD"), *audit = getenv("LD_AUDIT");
    return (preload && *preload) || (audit && *audit);
}

/* Wait until a tool has sent all of its request, without reading any; returns 0 if it is long, or late. */
static int wait_for_input(void) {
    struct stat found;
    if (fstat(0, &found)) return 0;
    if (S_ISREG(found.st_mode)) return found.st_size <= LONGEST_INPUT;
    if (!S_ISFIFO(found.st_mode) && !S_ISSOCK(found.st_mode)) return 0;
    for (int size;;) {
        struct pollfd input = {.fd = 0, .events = POLLRDHUP};
        int ended = poll(&input, 1, 10); /* ms: a writer that has filled the pipe waits for us */
        if (ended < 0 || ioctl(0, FIONREAD, &size) || size > LONGEST_INPUT) return 0;
        if (ended) return !(input.revents & POLLERR);
        if (now() - begun >= (patience < INPUT_PATIENCE ? patience : INPUT_PATIENCE)) return 0;
    }
}

/* Put a tool's request into memory, where the server and the plain program can both read it from its beginning.
 * Returns 0 if it is left for the plain program. */
static int keep_input(void) {
    char text[LONGEST_INPUT + 1];
    int kept = wait_for_input() ? memfd_create("question", MFD_CLOEXEC) : -1;
    struct rlimit limit; /* it holds for a file in memory too, and what has been read cannot be put back */
    if (kept < 0 || getrlimit(RLIMIT_FSIZE, &limit) || limit.rlim_cur < sizeof text) return 0;
    ssize_t size = read(0, text, sizeof text);
    int is_kept = size >= 0 && pwrite(kept, text, size, 0) == size && dup2(kept, 0) == 0;
    explicit_bzero(text, sizeof text);
    return is_kept;
}

/* A connection to the server, which knows our name and what only its equals can read; -1 if there is none. */
static int ask(void) {
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    struct ucred peer;
    socklen_t length = sizeof peer;
    const char *directory = getenv("XDG_RUNTIME_DIR"), *end = strrchr(self, '/');
    uint64_t installation = 14695981039346656037u; /* FNV-1a of our directory */
    for (const char *at = self; at < end; at++) installation = (installation ^ (unsigned char)*at) * 1099511628211u;
    if (!directory || *directory != '/') return -1;
    int size = snprintf(address.sun_path, sizeof address.sun_path, "%s/factorywager/ready-%016llx", directory,
                        (unsigned long long)installation);
    if (size >= (int)sizeof address.sun_path) return -1;

    int server = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (connect(server, (struct sockaddr *)&address, sizeof address)) {
        if ((errno == ENOENT || errno == ECONNREFUSED) && !access(directory, W_OK) && may_leave_process())
            start_server(address.sun_path);
        return -1;
    }
    if (getsockopt(server, SOL_SOCKET, SO_PEERCRED, &peer, &length) || peer.uid != getuid()) return -1;

    char path[32], message[128 + sizeof self];
    snprintf(path, sizeof path, "/proc/%d/fd/0", peer.pid);
    ssize_t proof = readlink(path, message, 128);
    if (proof < 0) return -1;
    size = proof + snprintf(message + proof, sizeof self, "%s", name);
    if (send(server, message, size, MSG_NOSIGNAL) != size || shutdown(server, SHUT_WR)) return -1;
    return server;
}

/* --- the answer -------------------------------------------------------------------------------------------------- */

static int receive(int server, void *into, size_t size) {
    for (ssize_t done; size; into = (char *)into + done, size -= done)
        if (!wait_to_read(server) || (done = recv(server, into, size, 0)) <= 0) return 0;
    return 1;
}

static int write_error; /* the errno of a write to standard output that has failed */

/* Write the output; returns the exit status, or -1 with `write_error`. */
static int print(const char *text, const char *end, int status) {
    signal(SIGPIPE, SIG_IGN); /* as Python does */
    signal(SIGXFSZ, SIG_IGN);
    while (text < end) {
        struct piece piece;
        memcpy(&piece, text, sizeof piece);
        text += sizeof piece;
        for (ssize_t done; piece.size; text += done, piece.size -= done) {
            done = write(piece.kind, text, piece.size);
            if (done >= 0) continue;
            if (piece.kind != STDOUT) {
                done = piece.size; /* nowhere is left to report it */
            } else if (errno == EAGAIN || errno == EINTR) {
                poll(&(struct pollfd){.fd = STDOUT, .events = POLLOUT}, 1, -1);
                done = 0;
            } else {
                write_error = errno;
                return errno == EPIPE ? CLOSED : -1;
            }
        }
    }
    return status;
}

/* The texts of a piece, as execve(2) wants them. */
static char **texts(char *text) {
    struct piece piece;
    memcpy(&piece, text, sizeof piece);
    text += sizeof piece;
    char *end = text + piece.size, **all = calloc(piece.size + 1, sizeof *all), **next = all;
    for (; all && text < end; text += strlen(text) + 1) *next++ = text;
    return all;
}

/* Become a program; returns if that fails. */
static void become(char **arguments, char **variables) {
    if (!arguments || !variables) return;
    /* with the new session keyring, what `alone` of system/launch.py does */
    signal(SIGPIPE, SIG_DFL);
    signal(SIGXFSZ, SIG_DFL);
    syscall(SYS_keyctl, KEYCTL_LINK, KEY_SPEC_USER_KEYRING, KEY_SPEC_SESSION_KEYRING);
    execve(arguments[0], arguments + 1, variables);
}

/* Do what the server says, once it has said all; returns the exit status, or -1 if the plain program has to do it. */
static int follow(int server) {
    int status = -1;
    struct piece piece;
    char *text = mmap(NULL, LONGEST, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    char *end = text, *arguments = text;
    if (text == MAP_FAILED) return -1;
    mlock2(text, LONGEST, MLOCK_ONFAULT);
    while (receive(server, &piece, sizeof piece)) {
        prctl(PR_SET_DUMPABLE, 0); /* only now: the server has read what /proc says about us */
        if (piece.kind == STATUS) {
            if (is_completing()) dup2(COMPLETIONS, STDOUT);
            status = print(text, end, piece.size);
            break;
        }
        if ((uint64_t)(end - text) + sizeof piece + piece.size > LONGEST) break;
        memcpy(end, &piece, sizeof piece);
        if (!receive(server, end + sizeof piece, piece.size)) break;
        if (piece.kind == ARGUMENTS) arguments = end;
        if (piece.kind == VARIABLES) {
            if (syscall(SYS_keyctl, KEYCTL_JOIN_SESSION_KEYRING, NULL) < 0) break; /* before a warning is out */
            status = print(text, arguments, -1); /* the warnings */
            if (status < 0 && !write_error) become(texts(arguments), texts(end));
            break;
        }
        end += sizeof piece + piece.size;
    }
    munmap(text, LONGEST);
    return status;
}

/* Ctrl-C, which a shell tells from a death by the signal */
static void stop(int number) {
    (void)number;
    _exit(STOPPED);
}

int main(int argc, char **argv) {
    name = (const char *)getauxval(AT_EXECFN);
    if (readlink("/proc/self/exe", self, sizeof self - 1) < 0 || is(getenv("FACTORYWAGER_READY"), "0") ||
        fcntl(0, F_GETFD) < 0 || fcntl(1, F_GETFD) < 0 || fcntl(2, F_GETFD) < 0 || !is_served(argc, argv) ||
        has_injected_library())
        return plain(argc, argv, NULL, 0);
    if (signal(SIGINT, stop) == SIG_IGN) signal(SIGINT, SIG_IGN);
    begun = now();
    patience = choose_patience(argv);
    int server = is_helper(argv) && !keep_input() ? -1 : ask();
    int status = server < 0 ? -1 : follow(server);
    if (status >= 0) return status;
    if (write_error) return plain(argc, argv, "--write-error", write_error);
    long long waited = now() - begun;
    if (waited > patience) waited = patience; /* we were stopped, or the machine is busy */
    return plain(argc, argv, waited < NOTICEABLE ? NULL : "--waited", waited);
}
