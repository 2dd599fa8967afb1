import http from 'node:http'
import type { Bindings, Json, Line } from './transcript.ts'

// Replays HTTP/1.1 lines on the client port: the JSON gateway, health, versions and metrics.

interface HttpReply {
  readonly status: number
  readonly contentType: string
  readonly body: string
}

/** An endless response is read only as far as the transcript has it, and for at most this long. */
const readTimeoutMs = 3000

async function send(url: string, line: Line, bindings: Bindings): Promise<HttpReply | Error> {
  const [method = '', path = ''] = (line.op ?? '').split(' ')
  const body = line.request === undefined ? '' : bodyOf(bindings.substitute(line.request))
  const headers = bindings.substitute({ 'content-type': 'application/json', ...line.headers }) as Record<string, string>
  const expectedLines = Array.isArray(line.response) ? line.response.length : Infinity

  return new Promise((resolve) => {
    const request = http.request(new URL(path, url), { method, headers, agent: false }, (response) => {
      let text = ''
      const done = (): void => {
        clearTimeout(timer)
        resolve({ status: response.statusCode ?? 0, contentType: response.headers['content-type'] ?? '', body: text })
        request.destroy()
      }
      const timer = setTimeout(done, readTimeoutMs)

      response.setEncoding('utf8')
      response.on('data', (chunk: string) => {
        text += chunk
        if (text.split('\n').length > expectedLines) done()
      })
      response.on('end', done)
      response.on('error', done)
    })
    request.on('error', resolve)
    request.end(body)
  })
}

/** Text is sent as it is: some of it is malformed JSON on purpose. */
function bodyOf(request: Json): string {
  return typeof request === 'string' ? request : JSON.stringify(request)
}

type HttpOutcome = { readonly missing: true } | { readonly differences: readonly string[] }

/** `missing` means that Synod lacks the route, or the feature behind it. */
export async function checkHttp(
  url: string,
  line: Line,
  bindings: Bindings,
  compare: (expected: Json | undefined, actual: Json) => readonly string[],
): Promise<HttpOutcome> {
  const reply = await send(url, line, bindings)
  if (reply instanceof Error) return { differences: [`no answer: ${reply.message}`] }

  const sorted = line.note?.includes('sorted here') === true
  const body = parseLike(sorted ? sortLines(reply.body) : reply.body, line.response)

  const differences: string[] = []
  if (reply.status !== line.status) differences.push(`status ${reply.status} instead of ${line.status}`)
  if (reply.contentType !== line.contentType)
    differences.push(`content-type ${reply.contentType} instead of ${line.contentType}`)
  differences.push(...compare(line.response, body))

  return differences.length > 0 && isMissing(reply, body) ? { missing: true } : { differences }
}

/** Parses a body into the form of the expected value: text, JSON, or a list with one JSON value for each line. */
function parseLike(body: string, expected: Json | undefined): Json {
  if (typeof expected === 'string') return body
  try {
    const values = body.split('\n').filter((text) => text !== '')
    if (Array.isArray(expected)) return values.map((text) => JSON.parse(text) as Json)
    return JSON.parse(body) as Json
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error
    return body
  }
}

/** Sorts lines whose order has no meaning, as the transcript does. */
function sortLines(text: string): string {
  const lines = text.trimEnd().split('\n')
  return lines.toSorted((a, b) => (a < b ? -1 : Number(a > b))).join('\n')
}

function isMissing({ status, body }: HttpReply, json: Json): boolean {
  const { code } = Object(Array.isArray(json) ? json[0] : json) as { code?: number }
  if (status === 501 || code === 12) return true
  return status === 404 && (body.startsWith('404 page not found') || /"message":"Not Found"/.test(body))
}
