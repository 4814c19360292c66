// Reads .env files as programs for Node do: a line of JSON in (`{reader, text}`), a line of JSON out.
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { createInterface } from "node:readline";
import { parseEnv } from "node:util";

const require = createRequire(process.argv[2] + "/");
const next = require("@next/env");
const dotenv = require("dotenv");
const { expand } = require("dotenv-expand");
const formerDotenv = createRequire(require.resolve("dotenv-expand"))("dotenv");
const quiet = { info() {}, error() {} };

function nextReads(text) {
  const directory = mkdtempSync(`${tmpdir()}/next-`);
  try {
    writeFileSync(`${directory}/.env`, text);
    return next.loadEnvConfig(directory, false, quiet, true).parsedEnv;
  } finally {
    rmSync(directory, { recursive: true });
    next.resetEnv();
  }
}

const reads = {
  node: parseEnv,
  "npm's dotenv 18": dotenv.parse,
  "npm's dotenv 16": formerDotenv.parse,
  next: nextReads,
  // Vite 8 and Vite 5 (vite, `loadEnv`); both bundle dotenv-expand
  "vite 8": (text) => expand({ parsed: { ...parseEnv(text) }, processEnv: {} }).parsed,
  "vite 5": (text) => expand({ parsed: formerDotenv.parse(text), processEnv: {} }).parsed,
};

for await (const line of createInterface({ input: process.stdin, terminal: false })) {
  const { reader, text } = JSON.parse(line);
  process.stdout.write(JSON.stringify(reads[reader](text)) + "\n");
}
