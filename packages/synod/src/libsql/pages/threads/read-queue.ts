import { Queue } from '../../../core/index.ts'
import type { WaitMeter } from '../../../platform/wait-meter.ts'
import type { View } from '../views.ts'

interface Request<Thread> {
  /** Undefined once the request was withdrawn. It stays in the queue until it is the first. */
  query: { readonly view: View; readonly resolve: (thread: Thread | undefined) => void } | undefined
}

/** Queries that wait for a thread, in the order of their requests. A view has one such query at most. */
export class ReadQueue<Thread> {
  private readonly order = new Queue<Request<Thread>>()
  private readonly requests = new Map<View, Request<Thread>>()
  private readonly meter: WaitMeter | undefined

  constructor(meter: WaitMeter | undefined) {
    this.meter = meter
  }

  get length(): number {
    return this.requests.size
  }

  add(view: View, resolve: (thread: Thread | undefined) => void): void {
    const request = { query: { view, resolve } }
    this.order.push(request)
    this.requests.set(view, request)
    if (this.meter !== undefined) this.meter.waiting++
  }

  serveFirst(thread: Thread | undefined): void {
    this.settle(this.order.first, thread)
  }

  /** The view's query gets no thread. */
  withdraw(view: View): void {
    this.settle(this.requests.get(view), undefined)
  }

  private settle(request: Request<Thread> | undefined, thread: Thread | undefined): void {
    if (request?.query === undefined) return

    const { view, resolve } = request.query
    request.query = undefined
    this.requests.delete(view)
    while (this.order.length > 0 && this.order.first?.query === undefined) this.order.shift()

    if (this.meter !== undefined) this.meter.waiting--
    resolve(thread)
  }
}
