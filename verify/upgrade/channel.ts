import type { ChildProcess } from 'node:child_process'
import { until, type Caller } from './caller.ts'
import type { Response } from './program-side.ts'

/** What a user's program logs once it responds to requests. */
export const programServes = 'the program serves'

/** Sends requests to a user's program, which responds through program-side.ts. */
export class Channel<Request extends { readonly type: string }> {
  private readonly owner: Caller
  private readonly pending = new Map<number, (response: Response) => void>()
  private serving: ChildProcess | undefined
  private lastId = 0

  constructor(owner: Caller) {
    this.owner = owner
  }

  /** Sends the requests to this process until it exits. */
  open(child: ChildProcess): void {
    this.serving = child
    child.on('message', ([id, response]: readonly [number, Response]) => this.settle(id, response))
    child.once('exit', () => {
      this.serving = undefined
      for (const id of this.pending.keys()) this.settle(id, { failure: 'unknown' })
    })
  }

  async attempt(request: Request): Promise<Response> {
    const { serving } = this
    if (serving === undefined) return { failure: 'rejected' }

    const id = ++this.lastId
    return new Promise((resolve) => {
      this.pending.set(id, resolve)
      serving.send([id, request], (error) => error !== null && this.settle(id, { failure: 'unknown' }))
    })
  }

  /** Repeats the request until it succeeds, and returns its result. */
  async call(request: Request): Promise<unknown> {
    let result: unknown
    await until(`${this.owner.name} responds to ${request.type}`, async () => {
      this.owner.assertAlive()
      const response = await this.attempt(request)
      if ('result' in response) result = response.result
      return 'result' in response
    })
    return result
  }

  private settle(id: number, response: Response): void {
    this.pending.get(id)?.(response)
    this.pending.delete(id)
  }
}
