const assert = require("node:assert");
const { readFileSync } = require("node:fs");

assert.equal(process.env.SESSION_SECRET, "made-up-9f8Qz7Lk2Xw4Vb6N");
assert(!readFileSync(".env", "utf8").includes("made-up"), "the secret is still in .env");
console.log("got the secret from the store");
