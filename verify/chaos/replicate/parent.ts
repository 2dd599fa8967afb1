import type { Halt } from 'synod'
import type { Call, FinalState } from '../../campaigns/replicate/index.ts'
import type { MemberOptions } from './application.ts'
import type { ApplicationName } from './applications.ts'

// How the process of a member communicates with its parent, which is in cluster.ts.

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
  /** From libsql-member.ts, instead of the outcomes above. `leader` is set if the process is the leader. */
  | { readonly type: 'call'; readonly call: Call; readonly leader: string | undefined }
  /** It has stopped proposing, and has no calls in flight. */
  | { readonly type: 'idle' }
  | { readonly type: 'list'; readonly list: readonly string[] }
  /** From libsql-member.ts, instead of `list`. */
  | { readonly type: 'state'; readonly state: FinalState }

/** `stop`: stop proposing. `list`: report the state. */
export type Order = 'stop' | 'list'

export const setup = JSON.parse(process.argv[2] ?? '') as Setup

let hasStopOrder = false
const listOrder = Promise.withResolvers<void>()
// Listen at once, because an order may arrive while the member is starting.
process.on('message', (order: Order) => {
  if (order === 'stop') hasStopOrder = true
  else listOrder.resolve()
})
process.on('disconnect', () => process.exit())

export const listWanted: Promise<void> = listOrder.promise

export function isWorking(): boolean {
  return !hasStopOrder
}

export function report(message: Report): void {
  process.send?.(message)
}

/** Exits with an error if the member stops by itself. */
export function reportStop(closed: Promise<Halt | undefined>): void {
  void closed.then((reason) => {
    console.error(`${setup.options.node} has stopped: ${reason?.message}`)
    process.exit(1)
  })
}
