import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import { siteHeaders, type Site } from '../../http/site.ts'

/** Creates the HTTP server of `synod play`, which serves the playground's files from memory. */
export function serveSite(site: Site): Server {
  return createServer((request, response) => respond(site, request, response))
}

function respond(site: Site, { method = '', url = '/', headers }: IncomingMessage, response: ServerResponse): void {
  const refuse = (status: number, reason: string): void => {
    response.writeHead(status, { ...siteHeaders, 'content-type': 'text/plain; charset=utf-8' }).end(`${reason}\n`)
  }

  // A hostile website can make its own name resolve to 127.0.0.1, and then read from this server (DNS rebinding). Its
  // requests still carry that name in the Host header, so only local names are accepted.
  const isLocalHost = /^(127\.0\.0\.1|localhost)(:\d+)?$/.test(headers.host ?? '')
  if (!isLocalHost) return refuse(403, 'This page is available only on localhost')
  if (method !== 'GET' && method !== 'HEAD') return refuse(405, 'Method not allowed')

  const path = url.replace(/[?#].*$/s, '')
  const file = site.get(path === '/' ? '/index.html' : path)
  if (file === undefined) return refuse(404, 'Not found')

  response.writeHead(200, { ...siteHeaders, 'content-type': file.type, 'content-length': file.bytes.length })
  response.end(method === 'HEAD' ? undefined : file.bytes)
}
