import { once } from 'node:events'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'
import { createClient, type ClientMember } from 'synod/libsql'
import { migrate } from './migrate.ts'
import { serveNotes, type Reply } from './notes.ts'
import { database, http } from './settings.ts'

// One replica of a web service: an HTTP server, and a member of the replicated database. See README.md.

const client = createClient({ ...database, setup: migrate })

/** Undefined while the member waits for its peers, which can take any time. */
let member: ClientMember | undefined
let isStopping = false

async function route(request: IncomingMessage): Promise<Reply> {
  // Liveness must not depend on the cluster, because a restart would not bring the other members back.
  if (request.url === '/livez') return { status: 200, body: 'live\n' }

  if (request.url === '/readyz') {
    const isReady = member?.ready === true && !isStopping
    return isReady ? { status: 200, body: 'ready\n' } : { status: 503, body: 'not ready\n' }
  }

  if (request.url === '/metrics') {
    if (member === undefined) return { status: 503, body: 'starting\n' }
    return { status: 200, type: 'text/plain; version=0.0.4', body: member.prometheusMetrics() }
  }

  // The client holds calls back until the member has started, for up to 30 seconds.
  return serveNotes(client, request)
}

function replyToError(error: unknown): Reply {
  console.error('a request failed:', error)

  const { code } = error as { readonly code?: string }
  if (code === 'SQLITE_BUSY') return { status: 503, body: 'nothing was changed: try again\n' }
  if (code === 'SYNOD_OUTCOME_UNKNOWN') return { status: 504, body: 'the note may have been saved: try again\n' }
  return { status: 500, body: 'internal error\n' }
}

async function respond(request: IncomingMessage, response: ServerResponse): Promise<void> {
  const { status, body, type = 'text/plain' } = await route(request).catch(replyToError)

  // The caller's next request then opens a new connection, which goes to another replica.
  if (isStopping) response.setHeader('connection', 'close')
  response.writeHead(status, { 'content-type': type }).end(body)
}

/** Fails no request: the database closes only after the last response. */
async function shutDown(): Promise<void> {
  if (isStopping) return
  isStopping = true
  console.log('stopping')

  await sleep(http.drainSeconds * 1000)
  server.close()
  await once(server, 'close')

  await client.close()
  process.exit(0)
}

/** Exits if the member cannot start, or stops by itself, so that the supervisor restarts the process. */
async function superviseMember(): Promise<void> {
  try {
    member = await client.member
    const reason = await member.closed
    if (reason !== undefined) console.error(`the database has stopped: ${reason.message}`)
  } catch (error) {
    if (!isStopping) console.error('the database cannot start:', error)
  }

  if (!isStopping) process.exit(1)
}

const server = createServer((request, response) => void respond(request, response))
server.listen(http.port, http.host, () => console.log(`listening on port ${http.port}`))

for (const signal of ['SIGTERM', 'SIGINT']) process.on(signal, () => void shutDown())
await superviseMember()
