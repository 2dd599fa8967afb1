import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'

// A member's process reads one `LoadRequest` per line of its standard input, as JSON, and writes one `LoadResponse` per line. It
// first writes `null` when it has started, and exits at the end of its input.

/** Asks the process to measure its throughput, if it leads. */
export interface LoadRequest {
  readonly callers: number
  readonly seconds: number
}

/** Commands per second, or null if another member leads. */
export type LoadResponse = number | null

/** A replicated store in this process. */
export interface Store {
  readonly leads: boolean
  /** `number` differs for each command, because some stores ignore a value that they already have. */
  send(number: number): Promise<unknown>
}

/** The value of a put. */
export function valueOf(number: number): string {
  return `${number}`.padStart(256, 'v')
}

/** Each caller sends its next command when the last one has returned. */
class Load {
  private readonly store: Store
  /** The last responses of the previous load. */
  private previousCalls: Promise<unknown> = Promise.resolve()
  private last = 0

  constructor(store: Store) {
    this.store = store
  }

  async measure({ callers, seconds }: LoadRequest): Promise<LoadResponse> {
    if (!this.store.leads) return null
    await this.previousCalls

    const began = performance.now()
    const load = { answered: 0, isOver: false }
    const call = async (): Promise<void> => {
      while (!load.isOver) {
        await this.store.send(++this.last)
        load.answered++
      }
    }
    this.previousCalls = Promise.all(Array.from({ length: callers }, call))

    // Do not wait for the last responses, which takes long with a slow store and a thousand callers.
    await Promise.race([this.previousCalls, sleep(1000 * seconds)])
    load.isOver = true
    return load.answered / ((performance.now() - began) / 1000)
  }
}

/** Runs each load that the parent process requests. */
export async function serveParent(store: Store): Promise<never> {
  const load = new Load(store)
  console.log('null')
  for await (const line of createInterface(process.stdin))
    console.log(JSON.stringify(await load.measure(JSON.parse(line) as LoadRequest)))
  process.exit()
}
