import { createClient } from 'synod/libsql'
import type { Placement } from '../replicate/services.ts'

// A member for the benchmark `large-writes`. It runs each statement that it is sent, and responds with its usage.

/** What a member has used since its previous response. */
export interface Usage {
  /** Of all threads. */
  readonly cpuMs: number
  readonly longestStallMs: number
  /** Since the process began. */
  readonly peakMemoryMb: number
  readonly leads: boolean
}

const tickMs = 5

// The statement blocks its member, and an election would add to every figure.
const client = createClient({
  ...(JSON.parse(process.argv[2] ?? '') as Placement),
  electionTimeout: 8000,
  timeout: 120_000,
})
const member = await client.member

let cpuBefore = process.cpuUsage()
let lastTick = performance.now()
let longestStallMs = 0

setInterval(() => {
  const now = performance.now()
  longestStallMs = Math.max(longestStallMs, now - lastTick)
  lastTick = now
}, tickMs)

/** A failure is an unhandled rejection, which prints the error and ends this process and the benchmark. */
async function respond({ sql }: { readonly sql: string }): Promise<void> {
  await client.execute(sql)

  const { user, system } = process.cpuUsage(cpuBefore)
  const peakMemoryMb = process.resourceUsage().maxRSS / 1024
  process.send?.({ cpuMs: (user + system) / 1000, longestStallMs, peakMemoryMb, leads: member.leads } satisfies Usage)

  cpuBefore = process.cpuUsage()
  longestStallMs = 0
}

process.on('message', (request: { readonly sql: string }) => void respond(request))
process.on('disconnect', () => process.exit())
process.send?.('ready')
