import { createServer } from 'node:http'
import { once } from 'node:events'
import { processCpuUs } from '../cpu-profile.ts'
import { serveMethods } from '../libsql/remote-methods.ts'

// The least that a `node:http` server can do: it reads a request's body, and sends a fixed text.

export type Methods = typeof methods

const methods = { processCpuUs: async () => processCpuUs() }

const [port, body = ''] = process.argv.slice(2)
const headers = { 'content-type': 'application/json', 'content-length': Buffer.byteLength(body) }

const server = createServer({ keepAliveTimeout: 0 }, (request, response) => {
  request.on('end', () => response.writeHead(200, headers).end(body))
  request.resume()
})
await once(server.listen(Number(port), '127.0.0.1'), 'listening')

serveMethods(methods)
