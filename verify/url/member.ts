import { subscribe } from 'node:diagnostics_channel'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { createClient, type Config } from 'synod/libsql'

// One of the three members. It observes its HTTP requests, so that a scenario can kill it at a chosen moment.

/** The response to every request is a `Status`. */
export type Request =
  | { readonly type: 'status' }
  | { readonly type: 'stop-leading' }
  /** The process kills itself instead of sending its next response to a statement that contains `text`. */
  | { readonly type: 'die-before-response'; readonly text: string }

export interface Status {
  readonly leads: boolean
  /** When it last received a `BEGIN`, in milliseconds since the epoch, or 0. */
  readonly lastBeginAt: number
  /** The number of `GET /v3` requests so far. */
  readonly probes: number
}

interface Exchange {
  readonly request: IncomingMessage
  readonly response: ServerResponse
}

let lastBeginAt = 0
let probes = 0
let fatalText: string | undefined

function die(): never {
  process.kill(process.pid, 'SIGKILL')
  throw new Error('the process has survived SIGKILL')
}

function observe({ request, response }: Exchange): void {
  if (request.method === 'GET' && request.url === '/v3') probes++

  // A listener for `data` would start the stream before the server reads it.
  const push = request.push.bind(request)
  request.push = (chunk: Buffer | null): boolean => {
    const text = String(chunk)
    if (/"BEGIN\b/i.test(text)) lastBeginAt = performance.timeOrigin + performance.now()

    // Python's `libsql` has each statement described before it runs.
    const isFatal = fatalText !== undefined && text.includes(fatalText) && !text.includes('"describe"')
    if (isFatal) Object.assign(response, { write: die, end: die })

    return push(chunk)
  }
}

subscribe('http.server.request.start', (exchange) => observe(exchange as Exchange))

const config = JSON.parse(process.argv[2] ?? '') as Config
const client = createClient({ ...config, create: new Date().toISOString().slice(0, 10) })
const member = await client.member

async function serve(request: Request): Promise<void> {
  if (request.type === 'stop-leading' && member.leads) await member.transferLeadership()
  if (request.type === 'die-before-response') fatalText = request.text

  const status: Status = { leads: member.leads, lastBeginAt, probes }
  process.send?.(status)
}

async function stop(): Promise<void> {
  await client.close()
  process.exit(0)
}

// A failure is an unhandled rejection, which ends the process.
process.on('message', (request: Request) => void serve(request))
process.on('SIGTERM', () => void stop())
process.on('disconnect', () => process.exit(1))

// A call waits for the quorum.
await client.execute('SELECT 1')
await serve({ type: 'status' })
