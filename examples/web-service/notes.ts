import type { IncomingMessage } from 'node:http'
import type { Client } from 'synod/libsql'

// The application itself, which knows nothing about the cluster.

export interface Reply {
  readonly status: number
  readonly body?: string
  /** Default: plain text. */
  readonly type?: string
}

const maxNoteBytes = 65_536

/** Serves `GET /notes` and `PUT /notes/ID`. The caller chooses the ID, so it can safely repeat a request that failed. */
export async function serveNotes(client: Client, request: IncomingMessage): Promise<Reply> {
  if (request.method === 'GET' && request.url === '/notes') {
    const { rows } = await client.execute('SELECT * FROM notes ORDER BY id')
    return { status: 200, type: 'application/json', body: `${JSON.stringify(rows)}\n` }
  }

  const id = /^\/notes\/([\w-]+)$/.exec(request.url ?? '')?.[1]
  if (request.method !== 'PUT' || id === undefined) return { status: 404, body: 'try GET /notes or PUT /notes/ID\n' }

  const text = await readNote(request)
  if (text === undefined) return { status: 413, body: `a note may have at most ${maxNoteBytes} bytes\n` }

  const upsert = 'INSERT INTO notes (id, text) VALUES (?, ?) ON CONFLICT (id) DO UPDATE SET text = excluded.text'
  await client.execute(upsert, [id, text])
  return { status: 204 }
}

/** Returns the request's body, or undefined if it is too large. */
async function readNote(request: AsyncIterable<Buffer>): Promise<string | undefined> {
  const chunks: Buffer[] = []
  let size = 0
  for await (const chunk of request) {
    size += chunk.length
    if (size <= maxNoteBytes) chunks.push(chunk)
  }
  return size <= maxNoteBytes ? Buffer.concat(chunks).toString() : undefined
}
