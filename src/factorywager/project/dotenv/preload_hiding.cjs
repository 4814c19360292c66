// Lets a NODE_OPTIONS line in a dotenv file have its effect.  A loader keeps a variable that is set, and some upload
// it.  So each process takes the preload out of its own NODE_OPTIONS, and puts it back for the programs that it starts.
"use strict";

const children = require("child_process");
const workers = require("worker_threads");

// The preload's own option, and that of the Node hook, which loads it too.
const OPTION = /--require (?:"[^"]*|\S*)(?:dotenv\/preload|start-hooks[\\/]+start)\.cjs"?/g;
const REFERENCE_VARIABLE = /^(?:TURBO_)?FW_\w+_[0-9A-F]{8}(?:=|$)/;
const PREFIX = "NODE_OPTIONS=";

const option = process.env.NODE_OPTIONS?.match(OPTION)?.join(" ");

function setOptions(options) {
  if (options === undefined) delete process.env.NODE_OPTIONS;
  else process.env.NODE_OPTIONS = options;
}

function removeOption(options) {
  return String(options).replace(OPTION, "").trim();
}

function addOption(options) {
  return `${option} ${removeOption(options ?? "")}`.trim();
}

// Return an argument with the option added to the environment in it.  One without the references needs no preload.
function extendArgument(argument) {
  if (Array.isArray(argument)) {
    if (!argument.some((pair) => typeof pair === "string" && REFERENCE_VARIABLE.test(pair))) return argument;
    const options = argument.find((pair) => pair.startsWith(PREFIX))?.slice(PREFIX.length);
    return [...argument.filter((pair) => !pair.startsWith(PREFIX)), PREFIX + addOption(options)];
  }
  if (typeof argument !== "object" || argument === null) return argument;

  const variables = {};
  for (const name in argument) variables[name] = argument[name]; // Node passes inherited properties too
  if (Object.keys(variables).some((name) => REFERENCE_VARIABLE.test(name))) {
    return { ...variables, NODE_OPTIONS: addOption(variables.NODE_OPTIONS) };
  }
  const key = ["envPairs", "env"].find((name) => variables[name]);
  return key ? { ...variables, [key]: extendArgument(variables[key]) } : argument;
}

// Without an environment among the arguments, the program gets this process's.
function callWithOption(call, given) {
  const options = process.env.NODE_OPTIONS;
  setOptions(addOption(options));
  try {
    return call(given.map(extendArgument));
  } finally {
    setOptions(options);
  }
}

// A proxy keeps the function's name, length and properties.
function wrapStarter(owner, name) {
  if (typeof owner?.[name] !== "function") return;
  const apply = (start, self, given) => callWithOption((changed) => Reflect.apply(start, self, changed), given);
  const construct = (start, given, kind) => callWithOption((changed) => Reflect.construct(start, changed, kind), given);
  Reflect.set(owner, name, new Proxy(owner[name], { apply, construct }));
}

if (option) {
  setOptions(removeOption(process.env.NODE_OPTIONS) || undefined);

  wrapStarter(children.ChildProcess.prototype, "spawn"); // spawn, exec, execFile and fork all end here
  for (const name of ["spawnSync", "execFileSync", "execSync"]) wrapStarter(children, name);
  wrapStarter(workers, "Worker");

  // Nx and node-pty start a terminal's programs in native code.
  const { dlopen } = process;
  process.dlopen = (addon, ...rest) => {
    dlopen(addon, ...rest);
    const terminal = addon.exports?.RustPseudoTerminal?.prototype;
    for (const name of ["runCommand", "fork"]) wrapStarter(terminal, name);
    if (/(?:pty|conpty)\.node$/.test(rest[0])) for (const name of ["fork", "connect"]) wrapStarter(addon.exports, name);
  };
}
