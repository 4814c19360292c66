// Sends Node's TLS connections to hosts that have a rule through the broker.  SDKs with their own https.Agent ignore
// HTTPS_PROXY, and so does all of Node 20, but every one of them ends up in tls.connect().
"use strict";

const { FACTORYWAGER_BROKER: broker, FACTORYWAGER_BROKER_HOSTS: hosts } = process.env;
const LONGEST_HEAD = 65536;

function hasRule(host, port) {
  const name = String(host).toLowerCase();
  const servers = hosts.split(",");
  return servers.includes(`${name}:${port}`) || servers.includes(`${name.replace(/^[^.]+\./, "*.")}:${port}`);
}

// tls.connect(options, callback) or tls.connect(port, host, options, callback); all but the first are optional.
function readArguments(args) {
  const options = { ...args.find((each) => each !== null && typeof each === "object") };
  if (typeof args[0] !== "object") {
    if (options.port === undefined) options.port = args[0];
    if (typeof args[1] === "string" && !options.host) options.host = args[1];
  }
  return [options, args.find((each) => typeof each === "function")];
}

// tls.connect() must return at once, so TLS runs over a stream that holds back writes until the tunnel is open.
function openTunnel(host, port) {
  const { Duplex } = require("stream");
  const proxy = new URL(broker);
  const socket = require("net").connect({ host: proxy.hostname, port: proxy.port, noDelay: true });
  const login = Buffer.from(`${proxy.username}:${proxy.password}`).toString("base64");
  socket.write(`CONNECT ${host}:${port} HTTP/1.1\r\nHost: ${host}:${port}\r\nProxy-Authorization: Basic ${login}\r\n\r\n`);
  socket.cork();
  const stream = new Duplex({
    read: () => socket.resume(),
    // Errors reach the client through the socket's "error" event.
    write: (data, _, done) => socket.write(data, () => done()),
    final: (done) => socket.end(() => done()),
    destroy(error, done) {
      socket.destroy();
      done(error);
    },
  });
  let head = "";
  socket.on("data", (data) => {
    if (head === null) return stream.push(data) || socket.pause();
    head += data.toString("latin1");
    if (!head.includes("\r\n\r\n") && head.length < LONGEST_HEAD) return;
    const status = head.slice(0, head.indexOf("\r\n"));
    head = null;
    if (/^HTTP\/1\.1 200 /.test(status)) socket.uncork();
    else socket.destroy(new Error(`the broker did not connect to ${host}: ${status}`));
  });
  socket.on("end", () => stream.push(null));
  return [socket, stream];
}

function install() {
  const tls = require("tls");
  const original = tls.connect;
  tls.connect = function connect(...args) {
    const [options, callback] = readArguments(args);
    const host = options.host || "localhost";
    // The broker cannot present a client certificate.  Node's agents set `path` only for Unix sockets.
    const isDirect = options.socket || options.path || options.cert || options.pfx;
    if (isDirect || !hasRule(host, options.port)) return original.apply(this, args);
    const [socket, stream] = openTunnel(host, options.port);
    let secure;
    try {
      secure = original.call(this, { ...options, host, socket: stream }, callback);
    } catch (error) {
      socket.destroy();
      throw error;
    }
    socket.on("error", (error) => secure.destroy(error));
    secure.on("close", () => socket.destroy());
    if (options.timeout) secure.setTimeout(options.timeout); // Node skips this when it is given a socket
    // Agents unref idle connections, which must not keep the process alive.
    for (const method of ["ref", "unref", "setKeepAlive"]) {
      secure[method] = (...values) => (socket[method](...values), secure);
    }
    return secure;
  };
  const { syncBuiltinESMExports } = require("module"); // Node 12.12 and later
  if (syncBuiltinESMExports) syncBuiltinESMExports();
}

if (broker && hosts && !process.versions.bun && !process.versions.deno) install();
