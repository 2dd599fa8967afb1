import { Malformed, Rejected } from '../../../core/index.ts'
import type { Budget } from './budget.ts'
import { isFailure, writeFailure } from '../../base/failures.ts'
import { heapSizeOf } from './heap-size.ts'
import type { IncomingCall } from './incoming-call.ts'
import { readValue, writeValue } from '../../base/message-values.ts'
import { streamWindow, valueLengthMax } from '../messages.ts'
import type { CommandRequest, Request, VouchRequest } from '../messages.ts'
import { isAsyncIterable, noteConsumed, writeEvent, writeItem, type OutgoingStream } from './outgoing-stream.ts'
import type { Service } from './service.ts'
import { TooLong, unexpectedFailure, withinLimit } from './serving-failures.ts'
import type { Share } from './share.ts'

interface ServedCallsParts {
  /** Carries out the calls on this member. All connections use the same one. */
  readonly service: Service
  readonly budget: Budget
  readonly share: Share
  /** Sends a message about the call with this ID to the client. */
  readonly respond: (type: 'item' | 'result' | 'error', id: number, value: string) => void
  /** Ends the connection, because the client has broken the protocol. */
  readonly refuseConnection: (reason: string) => void
}

/** What a stream reserves for its next item when its wait ends. The real length is known only once that is encoded. */
const expectedItemSize = 64 * 1024

/**
 * Runs the calls of one client's connection. For each call, it asks the `Service`, and sends back a result or an error.
 * A call that is a _stream_ sends items before that.
 *
 * A call may have to wait for the budget twice: before its input is decoded, and before its response is produced. When
 * the second wait ends, the call has a _reservation_ for the response's expected size.
 */
export class ServedCalls {
  private readonly parts: ServedCallsParts
  private readonly share: Share
  private readonly streams = new Map<number, OutgoingStream>()
  /**
   * The controllers that cancel the `vouch` requests in flight, by ID. With such a request, a client that trusts no
   * single member asks for a signed answer.
   */
  private readonly vouchRequests = new Map<number, AbortController>()
  /** All calls in flight, by ID, including those in the two maps above. */
  private readonly calls = new Map<number, IncomingCall>()

  constructor(parts: ServedCallsParts) {
    this.parts = parts
    this.share = parts.share
  }

  get count(): number {
    return this.calls.size
  }

  get streamCount(): number {
    return this.streams.size
  }

  /** The client has read items of this total length from a stream, which may therefore send more. */
  consumed(id: number, length: number): void {
    noteConsumed(this.streams.get(id), length)
  }

  /** Ends a stream, or keeps a call from running if it still waits. */
  cancel(id: number): void {
    const stream = this.streams.get(id)
    stream?.controller.abort()
    stream?.wake?.()
    this.vouchRequests.get(id)?.abort()

    const call = this.calls.get(id)
    if (call !== undefined) call.cancelled = true
  }

  cancelAll(): void {
    for (const id of this.calls.keys()) this.cancel(id)
  }

  /** Runs a call from its admission to its response. */
  async serve(call: IncomingCall): Promise<void> {
    const { request } = call
    this.calls.set(request.id, call)

    try {
      // The first wait. `begin` returns a promise only if the budget has no space to decode the input yet.
      const spaceForInput = this.share.begin(call)
      if (spaceForInput !== undefined) await spaceForInput
      await this.perform(call)
    } catch (error) {
      this.sendError(request, error)
    } finally {
      this.calls.delete(request.id)
      this.share.finish(call)
    }
  }

  private sendError(request: IncomingCall['request'], error: unknown): void {
    const text = writeFailure(isFailure(error) ? error : unexpectedFailure(request, error))

    // The budget predicts the size of a command's result from its earlier ones. An error that the command's own code
    // has thrown counts as a result.
    if (request.type === 'command' && error instanceof Rejected && error.detail.code === 'thrown')
      this.parts.budget.commandResults.record(request.name, heapSizeOf(text))

    const isSendable = text.length <= valueLengthMax
    this.parts.respond('error', request.id, isSendable ? text : writeFailure(unexpectedFailure(request, new TooLong())))
  }

  /** Sends the result, or throws. */
  private perform(call: IncomingCall): Promise<void> {
    const { request } = call
    const { service } = this.parts
    switch (request.type) {
      case 'command':
        return this.serveCommand(call, request)
      case 'query':
        return this.serveQuery(call, request)
      case 'vouch':
        return this.serveVouch(call, request)
      // `position` asks where a new subscription would begin. `subscribe` streams the events after a position.
      case 'position':
        return service.position().then((position) => this.sendResult(call, writeValue(position, 'result')))
      case 'subscribe':
        return this.serveStream(call, (signal) => service.subscribe(request.after, signal), writeEvent)
      case 'admin':
        return this.serveStream(call, (signal) => service.admin(request.name, this.inputOf(call), signal), writeItem)
    }
  }

  /** Decodes a call's input. A malformed one ends the connection. */
  private inputOf(call: IncomingCall): unknown {
    try {
      return readValue(call.input)
    } catch (error) {
      if (error instanceof Malformed) this.parts.refuseConnection(error.message)
      throw error
    }
  }

  private async serveCommand(call: IncomingCall, request: CommandRequest): Promise<void> {
    const { service, budget } = this.parts

    // The service calls `admit` just before it proposes the command. That delays the proposal until the result fits.
    const admit = (): Promise<void> | undefined => {
      call.throwIfCancelled()
      return this.share.reserveResult(call, budget.commandResults.expected(request.name))
    }

    // The service gets `call` too, so that it can tell whether the client is still waiting.
    const result = await service.command(request, call.client, this.inputOf(call), call, admit)
    const text = writeValue(result, 'result')
    budget.commandResults.record(request.name, heapSizeOf(text))
    this.sendResult(call, text)
  }

  /**
   * Many queries may wait for the same linearizable read, and then all become runnable at once. If they all ran before
   * any result was counted, they could exhaust the memory. So each query checks the budget, runs and sends its result
   * in one synchronous step, and the next one sees what is left. A query that does not fit waits, and then reads again.
   *
   * With `local`, the client accepts this member's own state, which may be stale, so there is no linearizable read.
   */
  private async serveQuery(call: IncomingCall, { name, local }: Extract<Request, { type: 'query' }>): Promise<void> {
    const { service, budget } = this.parts

    /** Runs the query and sends its result. Returns false, without running it, if it must wait for the budget. */
    const runIfItFits = (run: () => unknown): boolean => {
      call.throwIfCancelled()
      if (!this.share.mayRunQuery) return false

      const began = performance.now()
      try {
        const text = writeValue(run(), 'result')
        budget.queryResults.record(name, text.length)
        this.sendResult(call, text)
        return true
      } finally {
        // Time is rationed too, so that one connection's queries cannot keep the member from serving its peers.
        this.share.ranQuery(performance.now() - began)
      }
    }

    // `service.query` waits until the state may be read, then calls `runIfItFits`, and returns what that has returned.
    while ((await service.query(name, this.inputOf(call), local, runIfItFits)) === false) {
      call.throwIfCancelled()
      await this.share.waitForReadTurn(call, budget.queryResults.expected(name))
    }
  }

  /** Sends this member's signed answer. That may take any time, so there is no timeout: the client cancels the call. */
  private async serveVouch(call: IncomingCall, request: VouchRequest & { readonly id: number }): Promise<void> {
    const controller = new AbortController()
    call.throwIfCancelled()

    this.vouchRequests.set(request.id, controller)
    try {
      this.sendResult(call, await this.parts.service.vouch(request, call.input, controller.signal))
    } finally {
      this.vouchRequests.delete(request.id)
    }
  }

  /**
   * Calls `open`. If that returns an async iterable, its items are encoded with `write` and sent one by one. Anything
   * else is sent as a single result, which is what most administrative operations have.
   */
  private async serveStream(
    call: IncomingCall,
    open: (signal: AbortSignal) => unknown,
    write: (item: unknown) => string,
  ): Promise<void> {
    const { id } = call.request
    const stream: OutgoingStream = { controller: new AbortController(), unconsumed: 0, wake: undefined }
    const { signal } = stream.controller
    this.streams.set(id, stream)

    try {
      const items = await open(signal)
      if (!isAsyncIterable(items)) return this.sendResult(call, writeValue(items, 'result'))

      for await (const item of items) {
        // First wait for the client to catch up. `unconsumed` is the length of the items that it has not reported as
        // read. Such a report calls `wake`, and so does a cancellation.
        while (!signal.aborted && stream.unconsumed >= streamWindow)
          await new Promise<void>((resolve) => (stream.wake = resolve))
        // Then wait while too much output is unsent, on this connection or on all together.
        while (!signal.aborted && this.share.isCongested) await this.share.waitForReadTurn(call, expectedItemSize)
        if (signal.aborted) break

        const text = withinLimit(write(item))
        stream.unconsumed += text.length
        // From now on the budget counts the item as unsent output. So release the reservation, by setting it to 0.
        this.share.reserve(call, 0)
        this.parts.respond('item', id, text)
      }
      // An empty result ends the stream.
      this.sendResult(call, '')
    } finally {
      this.streams.delete(id)
    }
  }

  private sendResult({ request }: IncomingCall, text: string): void {
    this.parts.respond('result', request.id, withinLimit(text))
  }
}
