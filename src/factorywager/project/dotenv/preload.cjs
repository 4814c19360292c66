// Expands the references that `fw import` leaves in dotenv files, for loaders that do not: dotenv, dotenv-flow,
// env-cmd, Wrangler, Nx, Parcel, and Node's own --env-file.  `fw run` adds it to NODE_OPTIONS only where it is needed.
"use strict";

// Deno obeys --require too, but may have no permission to list the environment.
if (globalThis.Deno && Deno.permissions.querySync({ name: "env" }).state !== "granted") return;

const fs = require("fs");

const VARIABLE = "(?:TURBO_)?FW_\\w+_[0-9A-F]{8}";
const IN_FILE = new RegExp(`^([ \\t]*(?:export[ \\t]+)?\\w+[ \\t]*=[ \\t]*)("?)\\$\\{(${VARIABLE})\\}\\2(?=[ \\t]*(?:#|$))`, "gm");
const IN_ENVIRONMENT = new RegExp(`^\\$\\{(${VARIABLE})\\}$`);
const DOTENV_PATH = /(?:^|[\\/])[^\\/]*(?:env|\.vars)[^\\/]*$/i;

// Taken now, because programs and test runners replace process.env.
const values = new Map(Object.entries(process.env).filter(([name]) => IN_ENVIRONMENT.test(`\${${name}}`)));
const { FW_CHOSEN: chosen = "", TURBO_FW_HIDE_PRELOAD: shouldHide } = process.env; // see preload.py
const chosenNames = chosen.split(" ").filter((name) => name in process.env); // the loader sets the others from a file
const originals = new Map(); // each expanded line, and the line that the file has

function quote(value) {
  if (/^[\w./:@%+,=-]*$/.test(value)) return value;
  if (!/"|\\(?!\$)/.test(value) && /['\n]/.test(value)) return `"${value.replace(/\n/g, "\\n")}"`;
  return value.includes("'") ? `\`${value}\`` : `'${value}'`;
}

function mapText(data, change) {
  if (typeof data === "string") return change(data);
  if (!Buffer.isBuffer(data)) return data;
  const text = data.toString();
  const changed = change(text);
  return changed === text ? data : Buffer.from(changed);
}

function isDotenv(path) {
  return DOTENV_PATH.test(String(path)) && !/\.(?:[cm]?[jt]sx?|json|node|map)$/.test(String(path));
}

// Before a task, Nx unsets each variable that equals its line, so that the task's own files can set it.  A value from
// a profile or --only must stay, so Nx sees that variable under another name.
function renameChosen(data) {
  if (chosenNames.length === 0 || !new Error().stack.includes("unloadDotEnvFile")) return data;
  return mapText(data, (text) => text.replace(new RegExp(`\\b(?:${chosenNames.join("|")})\\b`, "g"), "FW_CHOSEN_$&"));
}

function expand(path, data) {
  if (!isDotenv(path)) return data;
  return mapText(renameChosen(data), (text) =>
    text.replace(IN_FILE, (line, start, _, variable) => {
      if (!values.has(variable)) return line;
      const expanded = start + quote(values.get(variable));
      if (values.get(variable)) originals.set(expanded, line);
      return expanded;
    }),
  );
}

// A script that reads .env and writes it back must not put the secrets on disk.
function restore(data) {
  if (originals.size === 0) return data;
  return mapText(data, (text) => {
    for (const [expanded, line] of originals) {
      if (!text.includes(expanded)) continue;
      const whole = new RegExp(`^${expanded.replace(/[^\w]/g, (c) => `\\u${c.charCodeAt(0).toString(16).padStart(4, "0")}`)}(?=\\s|#|$)`, "gm");
      text = text.replace(whole, () => line);
    }
    return text;
  });
}

function expandEnvironment() {
  for (const [name, value] of Object.entries(process.env)) {
    const variable = IN_ENVIRONMENT.exec(value)?.[1];
    if (values.has(variable)) process.env[name] = values.get(variable);
  }
}

function wrap(owner, name, make) {
  if (typeof owner[name] === "function") owner[name] = Object.assign(make(owner[name]), owner[name]);
}

wrap(fs, "readFileSync", (read) => (path, ...rest) => expand(path, read(path, ...rest)));
wrap(fs.promises, "readFile", (read) => async (path, ...rest) => expand(path, await read(path, ...rest)));
wrap(fs, "readFile", (read) => (path, ...rest) => {
  const done = rest[rest.length - 1];
  if (typeof done !== "function" || !isDotenv(path)) return read(path, ...rest);
  return read(path, ...rest.slice(0, -1), (error, data) => done(error, error ? data : expand(path, data)));
});
for (const name of ["writeFile", "writeFileSync", "appendFile", "appendFileSync"]) {
  for (const owner of [fs, fs.promises]) {
    wrap(owner, name, (write) => (path, data, ...rest) => write(path, restore(data), ...rest));
  }
}
wrap(process, "loadEnvFile", (load) => (...paths) => {
  load(...paths);
  expandEnvironment();
});
expandEnvironment();
if (globalThis.Deno) return; // it starts programs in a way of its own, and may lack the next call
if (shouldHide) require("./preload_hiding.cjs");
require("module").syncBuiltinESMExports();
