// A user's program: a client of service-program.ts, which writes, and follows the events with one subscription.
import { connect } from 'synod'
import { log, serve } from './program-side.ts'
import type { inCollections } from './service-machines.ts'

export type Request = { readonly type: 'write'; readonly key: string } | { readonly type: 'events' }

const client = connect<ReturnType<typeof inCollections>>(process.argv.slice(2), { log })
const subscription = client.subscribe()
const events: string[] = []

serve(async (request: Request) =>
  request.type === 'events' ? events : client.commands.write(request.key, { key: request.key }),
)

// If the subscription fails, the process ends, which fails the check.
for await (const { event } of subscription) events.push(event)
