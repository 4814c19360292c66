// `node probe.cjs LOADER PACKAGE NAME...` loads the dotenv files of the current folder as an app would, and prints the variables.
const fs = require("node:fs");
const [loader, name, ...names] = process.argv.slice(2);
const mode = process.env.NODE_ENV || "development";
const quiet = true;

const loaders = {
  environment() {},
  config: () => void require(name).config(name === "dotenv-flow" ? { silent: true } : { quiet }),
  override: () => void require(name).config({ quiet, override: true }),
  unexpanded: () => void require(name).config({ quiet, expand: false }),
  layers: () => void require(name).config({ quiet, path: [`.env.${mode}`, ".env.local", ".env"] }),
  nested: () => void require(name).config({ quiet, path: mode === "test" ? ["test/.env.test", ".env"] : ".env" }),
  parse: () => require(name).parse(fs.readFileSync(".env")),
  builtin: () => process.loadEnvFile(),
  expand: () => void require(name).expand(require("dotenv-16").config({ quiet })),
  next: () => void require(name).loadEnvConfig(process.cwd(), mode === "development"),
  vite: async () => (await import(name)).loadEnv(mode, process.cwd(), ""),
};

Promise.resolve(loaders[loader]()).then((values = process.env) => {
  console.log("\nPROBE:" + JSON.stringify(Object.fromEntries(names.map((each) => [each, values[each] ?? null]))));
});
