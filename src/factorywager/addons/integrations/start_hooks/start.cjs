// FactoryWager's start hook for Node. `fw integrate node` writes it, and the shell hook adds it to NODE_OPTIONS inside
// a checkout. A program of that checkout gets its secrets as it starts, unless it is an installer.
// To turn it off, run `fw integrate node --undo`. Do not delete it: Node fails while NODE_OPTIONS names a missing file.
"use strict";

const SETTINGS = {};

const fs = require("fs");
const path = require("path");
const { isMainThread } = require("worker_threads");

const MARK = SETTINGS.mark; // "off", or the variables that a hook has loaded, each as NAME or NAME:TAG
const CLEARED = "TURBO_FW_CLEARED"; // see project/dotenv/values.py
const OWN_OPTION = /--require "[^"]*start-hooks[\\/]+start\.cjs"/.exec(process.env.NODE_OPTIONS ?? "")?.[0];
const INSTALLER = new RegExp(`^(?:${SETTINGS.installers})$`, process.platform === "win32" ? "i" : "");
// The caches of npx, pnpm dlx, yarn dlx and bunx, which a project may keep in its checkout.
const DOWNLOAD = /[\\/](?:(?:_npx|dlx)[\\/][0-9a-z]{16,}|dlx-\d+|bunx-\d+-[^\\/]+)[\\/]/;
const INLINE_CODE = /^(?:-e|-p|-pe|--eval|--print)(?:=|$)/;
const REFERENCE = /^(?:TURBO_)?FW_(\w+?)(?:__BASE)?_[0-9A-F]{8}$/;
const TAG_BYTES = 12;
const PRELOAD = /--require (?:"([^"]*\/project\/dotenv\/preload\.cjs)"|(\S*\/project\/dotenv\/preload\.cjs))/;
// What shows that a folder may have a project. On an older branch, only the imported dotenv file does.
const PROJECT_FILES = [
  ["factorywager.toml", /^/],
  ["factorywager.local.toml", /^/],
  ["pyproject.toml", /tool\.factorywager/],
  [".env", /\$\{(?:TURBO_)?FW_/],
  [".env.local", /\$\{(?:TURBO_)?FW_/],
];

function start() {
  const { env } = process;
  if (env[MARK] === "off") return;
  if (isMainThread) {
    const mainPaths = listMainPaths();
    const installing = isInstalling();
    if (installing || mainPaths.some(isInstallerOrDownload)) {
      if (env[MARK]) dropLoaded();
      if (installing) env[MARK] = "off";
      return;
    }
    const folder = env[MARK] ? undefined : chooseFolder(mainPaths);
    if (folder) loadSecrets(folder);
  } else if (env[MARK]) {
    runPreload(); // a worker has its program's variables, but only the options that the program was started with
  }
  if (env[MARK] && env[MARK] !== "off") guardChildren();
}

// The main file as it was named, and without links. A package in node_modules may be a link to a shared store.
function listMainPaths() {
  if (process.execArgv.some((option) => INLINE_CODE.test(option))) return [];
  if (process.execArgv.includes("--test")) return [path.resolve("test")];
  const main = process.argv[1] ?? "";
  if (!path.isAbsolute(main)) return []; // the REPL, or standard input
  try {
    return [main, require.resolve(main)];
  } catch {
    return [main]; // in one of Yarn's archives
  }
}

function isInstalling() {
  const { npm_lifecycle_event: event, PIP_BUILD_TRACKER: pip } = process.env;
  return SETTINGS.events.includes(event) || Boolean(pip) || process.cwd().split(path.sep).includes("node_modules");
}

function isInstallerOrDownload(file) {
  const packageName = /.*[\\/]node_modules[\\/]([^\\/]+)/.exec(file)?.[1] ?? "";
  return INSTALLER.test(path.basename(file)) || INSTALLER.test(packageName) || DOWNLOAD.test(file);
}

// Where to ask: here, as `fw run` would, if the main file is in this checkout; else in that file's own project.
function chooseFolder(mainPaths) {
  if (mainPaths.length === 0) return undefined;
  const here = findProject(process.cwd());
  if (here && mainPaths.some((file) => isInside(file, here.checkout))) return process.cwd();
  const [outsidePackages] = path.dirname(mainPaths.at(-1)).split(`${path.sep}node_modules`);
  return findProject(outsidePackages)?.folder;
}

// The nearest folder with a project, and its repository. A home directory that is in git is not one checkout.
function findProject(from) {
  const home = require("os").homedir();
  let folder;
  for (let current = from; ; current = path.dirname(current)) {
    folder ??= PROJECT_FILES.some(([name, text]) => hasText(path.join(current, name), text)) ? current : undefined;
    if (current === home || current === path.dirname(current)) return folder && { folder, checkout: folder };
    if (fs.existsSync(path.join(current, ".git"))) return folder && { folder, checkout: current };
  }
}

function hasText(file, pattern) {
  // Reading a named pipe would block.
  return fs.existsSync(file) && fs.statSync(file).isFile() && pattern.test(fs.readFileSync(file, "latin1"));
}

function isInside(file, folder) {
  const relative = path.relative(folder, file);
  return !path.isAbsolute(relative) && relative.split(path.sep)[0] !== "..";
}

function loadSecrets(folder) {
  const { env } = process;
  env[MARK] = "off"; // for the programs that fw starts and, if it fails, for this one's children
  const words = [process.execPath, ...process.execArgv, ...process.argv.slice(1)];
  const answer = require("child_process").spawnSync(SETTINGS.program, ["run", "--changes", "--", ...words], {
    cwd: folder,
    stdio: ["ignore", "pipe", "inherit"],
    timeout: SETTINGS.seconds * 1000,
    killSignal: "SIGKILL",
    maxBuffer: Infinity,
    windowsHide: true,
  });
  if (answer.error?.code === "ENOENT") {
    warn(`${SETTINGS.program} is gone; run \`fw integrate node\` again, or open a new terminal if you removed fw`);
  } else if (answer.error || answer.signal) {
    warn(`fw did not answer (${answer.error?.code ?? answer.signal}); start it with \`fw run\``);
  } else if (answer.status === 0) {
    applyChanges(answer.stdout.toString().split("\0").slice(0, -1));
  }
}

function warn(reason) {
  fs.writeSync(2, `warning: the program starts without this project's secrets: ${reason}\n`);
}

function applyChanges(entries) {
  for (const entry of entries) {
    const [name, value] = entry.split(/=(.*)/s);
    if (value === undefined) delete process.env[name];
    else process.env[name] = value;
  }
  runPreload();
}

// Run the script that expands references in dotenv files, if fw has added it to NODE_OPTIONS.
function runPreload() {
  const preload = PRELOAD.exec(process.env.NODE_OPTIONS ?? "");
  if (!preload) return;
  const file = require.resolve(preload[1] ?? preload[2]);
  if (isMainThread) delete require.cache[file]; // below a launcher, it has already run without the values
  require(file);
}

// Keep the loaded variables from every child whose command line names an installer.
function guardChildren() {
  const children = require("child_process");
  const loaded = readLoaded();
  // spawn, exec, execFile and fork all end here.
  wrap(children.ChildProcess.prototype, "spawn", ([options]) => {
    const variables = options.envPairs.map((pair) => pair.split(/=(.*)/s, 2));
    const kept = filterVariables(variables, options.args, loaded);
    return [{ ...options, envPairs: kept.map((pair) => pair.join("=")) }];
  });
  for (const method of ["spawnSync", "execFileSync", "execSync"]) {
    wrap(children, method, (given) => {
      const hasWords = method !== "execSync" && (Array.isArray(given[1]) || given[1] == null);
      const position = hasWords ? 2 : 1;
      const options = given[position] === undefined ? {} : given[position];
      const isInvalid = typeof options !== "object" || Array.isArray(options) || (!options && method === "spawnSync");
      if (isInvalid) return given; // for Node to reject
      const source = options?.env || process.env;
      const variables = [];
      for (const name in source) variables.push([name, source[name]]); // Node passes inherited properties too
      const kept = filterVariables(variables, given.slice(0, position).flat(), loaded);
      return Object.assign([...given], { [position]: { ...options, env: Object.fromEntries(kept) } });
    });
  }
  require("module").syncBuiltinESMExports();
}

// A proxy keeps the function's name, length and properties.
function wrap(owner, name, changeArguments) {
  const apply = (call, self, given) => Reflect.apply(call, self, changeArguments(given));
  owner[name] = new Proxy(owner[name], { apply });
}

// Return a child's variables. A value that the program has chosen must reach it: `npx prisma migrate reset`, given a
// test database, must not lose that and ask for the real one.
function filterVariables(variables, words, loaded) {
  const own = variables.filter(([name, value]) => isOwnValue(name, value, loaded)).map(([name]) => name);
  const entries = loaded.get(MARK).split(",");
  const mark = entries.filter((entry) => !own.includes(entry.split(":")[0])).join(",");
  const programs = words.join(" ").split(/[\s"'`;&|()<>]+/);
  const isLauncher = programs.some((word) => INSTALLER.test(path.basename(word)));
  if (isLauncher) return keepHook(hideSecrets(variables, mark, loaded));
  return variables.map(([name, value]) => [name, name === MARK && value === loaded.get(MARK) ? mark : value]);
}

// The program below a launcher has to ask again, even if the launcher is given other options.
function keepHook(variables) {
  const kept = new Map(variables);
  const options = String(kept.get("NODE_OPTIONS") ?? "");
  if (!OWN_OPTION || options.includes(OWN_OPTION) || kept.get(MARK) === "off") return variables;
  return [...kept.set("NODE_OPTIONS", `${OWN_OPTION} ${options}`.trimEnd())];
}

// Whether the program, or its dotenv loader, has set a value that has no secret in it.
function isOwnValue(name, value, loaded) {
  if (!loaded.has(name)) return false;
  if (name === MARK) return value === "off";
  if (value === "" || value === undefined || value === loaded.get(name)) return false;
  return ![...loaded.values()].some((secret) => secret && removeEscapes(value).includes(removeEscapes(secret)));
}

// Hide the variables of a mark. One that was read from a dotenv file gets its reference back, which says from which
// file. One that is as fw delivered it is dropped, and any other is sealed; see project/start_hooks/sealing.py.
function hideSecrets(variables, mark, loaded) {
  const tags = parseMark(mark);
  const key = readKey();
  const references = [...loaded].filter(([name, secret]) => secret && REFERENCE.test(name));
  const hidden = variables.flatMap(([name, value]) => {
    const candidates = references.filter(([reference]) => REFERENCE.exec(reference)[1] === name.toUpperCase());
    const [reference] = candidates.find(([, secret]) => removeEscapes(secret) === removeEscapes(value)) ?? [];
    if (reference) return [[name, `\${${reference}}`]];
    if (!tags.has(name)) return [[name, value]];
    if (name === MARK || value === undefined) return [];
    const plain = Buffer.from(String(value));
    const tag = require("crypto").createHash("sha256").update(key).update(plain).digest().subarray(0, TAG_BYTES);
    if (tag.toString("hex") === tags.get(name)) return [];
    return [[name, value === "" ? "" : sealValue(plain, tag, key)]];
  });
  return noteCleared(new Map(variables), new Map(hidden), tags, loaded);
}

// List the secrets that were emptied or removed. An environment without the mark is a new one, and has lost nothing.
function noteCleared(given, hidden, tags, loaded) {
  const wasSet = (name) => name !== MARK && Boolean(tags.get(name) ?? loaded.get(name));
  const isRemoved = (name) => given.has(MARK) && given.get(name) === undefined && wasSet(name);
  const names = [...tags.keys()].filter((name) => hidden.get(name) === "" || isRemoved(name));
  if (names.length > 0) hidden.set(CLEARED, [...new Set([...(given.get(CLEARED)?.split(",") ?? []), ...names])].join());
  return [...hidden];
}

function sealValue(plain, tag, key) {
  const stream = require("crypto").pbkdf2Sync(key, tag, 1, plain.length + 1, "sha256"); // the length must not be 0
  const encrypted = plain.map((byte, at) => byte ^ stream[at]);
  return `\${FW_SEALED_${Buffer.concat([tag, encrypted]).toString("hex")}}`;
}

function readKey() {
  try {
    return fs.readFileSync(path.join(__dirname, "hook", "key"));
  } catch {
    return require("crypto").randomBytes(32); // fw then says that it cannot decrypt the values
  }
}

// fw escapes a value for a loader that would expand it.
function removeEscapes(value) {
  return String(value).replaceAll("\\", "");
}

// Return the tag of each variable; it is undefined unless fw would deliver the same value again.
function parseMark(mark) {
  return new Map(mark.split(",").map((entry) => entry.split(":")));
}

function readLoaded() {
  const names = [...parseMark(process.env[MARK]).keys(), MARK];
  return new Map(names.map((name) => [name, process.env[name]]));
}

function dropLoaded() {
  const kept = new Map(hideSecrets(Object.entries(process.env), process.env[MARK], readLoaded()));
  for (const name of Object.keys(process.env)) if (!kept.has(name)) delete process.env[name];
  for (const [name, value] of kept) if (process.env[name] !== value) process.env[name] = value;
}

module.exports = { loadSecrets }; // for the check in `fw integrate node`

try {
  start();
} catch (error) {
  // Nothing here may stop a program. A deleted working directory is in no checkout.
  try {
    if (error.syscall !== "uv_cwd") warn(`the hook failed (${error.code ?? error.name}); start it with \`fw run\``);
  } catch {
    // standard error is closed
  }
}
