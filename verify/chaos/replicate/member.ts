import { setTimeout as sleep } from 'node:timers/promises'
import { Rejected, Unknown } from 'synod'
import { random, seeded, type RandomState } from 'synod/internal/core'
import type { MemberOptions } from './application.ts'
import { applications, type ApplicationName } from './applications.ts'

// One member of `npm run chaos:replicate`, forked by cluster.ts. It adds unique items to its application, and reports
// the outcome of each to its parent.

/** The process's only argument, as JSON. */
export interface Setup {
  readonly application: ApplicationName
  readonly options: MemberOptions
  readonly isUpgraded: boolean
  readonly clientAddresses: Readonly<Record<string, string>>
  /** The items that earlier processes have begun to add, and that this one adds again. */
  readonly unfinished: readonly string[]
  /** Makes the items of this process unique. */
  readonly prefix: string
  /** Selects the commands of this process, and the pauses between them. */
  readonly seed: number
}

/** A message from the process to its parent. */
export type Report =
  | { readonly type: 'ready' }
  /** Only an idempotent application reports this. The item must be in the final state. */
  | { readonly type: 'begun'; readonly item: string }
  | { readonly type: 'acknowledged'; readonly item: string; readonly position: number | undefined }
  | { readonly type: 'rejected'; readonly item: string; readonly reason: string }
  | { readonly type: 'unknown'; readonly item: string; readonly reason: string }
  /** It has stopped proposing, and has no calls in flight. */
  | { readonly type: 'idle' }
  | { readonly type: 'list'; readonly list: readonly string[] }

/** `stop`: stop proposing. `list`: report the state. */
export type Order = 'stop' | 'list'

const workers = 4

let isWorking = true
const listWanted = Promise.withResolvers<void>()
// Listen first, because an order may arrive while the member is starting.
process.on('message', (order: Order) => {
  if (order === 'stop') isWorking = false
  else listWanted.resolve()
})
process.on('disconnect', () => process.exit())

const { application, options, isUpgraded, clientAddresses, unfinished, prefix, seed } = JSON.parse(
  process.argv[2] ?? '',
) as Setup
const member = await applications[application](options, isUpgraded, clientAddresses)

const report = (message: Report): void => void process.send?.(message)
void member.closed.then((reason) => {
  console.error(`${options.node} has stopped: ${reason?.message}`)
  process.exit(1)
})
report({ type: 'ready' })

async function add(item: string, rng: RandomState): Promise<void> {
  const { isIdempotent = false } = member
  if (isIdempotent) report({ type: 'begun', item })

  try {
    report({ type: 'acknowledged', item, position: await member.add(item, rng) })
  } catch (error) {
    if (!(error instanceof Rejected || error instanceof Unknown)) throw error
    // A rejection says nothing about the other attempts to add the same item.
    report({ type: error instanceof Rejected && !isIdempotent ? 'rejected' : 'unknown', item, reason: error.message })
    if (isIdempotent) await sleep(100).then(async () => add(item, rng))
  }
}

async function work(worker: number): Promise<void> {
  const rng = seeded(seed * workers + worker)
  for (let i = 0; isWorking; i++) {
    await add(`${prefix}.${worker}.${i}`, rng)
    await sleep(5 * random(rng))
  }
}

await Promise.all(unfinished.map(async (item) => add(item, seeded(seed))))
await Promise.all(Array.from({ length: workers }, async (_, worker) => work(worker)))
report({ type: 'idle' })

await listWanted.promise
report({ type: 'list', list: await member.items() })
