import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import { siteHeaders as headers, type Site } from '../../http/site.ts'

/** Creates the HTTP server of `synod play`, which serves the playground's files from memory. */
export function serveSite(site: Site): Server {
  return createServer((request, response) => respond(site, request, response))
}

function respond(
  site: Site,
  { method = '', url = '/', headers: requestHeaders }: IncomingMessage,
  response: ServerResponse,
): void {
  const refuse = (status: number, reason: string): void => {
    response.writeHead(status, { ...headers, 'content-type': 'text/plain; charset=utf-8' }).end(`${reason}\n`)
  }

  // Guards against DNS rebinding: another site's name may resolve to this address.
  const isLocalHost = /^(127\.0\.0\.1|localhost)(:\d+)?$/.test(requestHeaders.host ?? '')
  if (!isLocalHost) return refuse(403, 'This page is available only on localhost')
  if (method !== 'GET' && method !== 'HEAD') return refuse(405, 'Method not allowed')

  const path = url.replace(/[?#].*$/s, '')
  const file = site.get(path === '/' ? '/index.html' : path)
  if (file === undefined) return refuse(404, 'Not found')

  response.writeHead(200, { ...headers, 'content-type': file.type, 'content-length': file.bytes.length })
  response.end(method === 'HEAD' ? undefined : file.bytes)
}
