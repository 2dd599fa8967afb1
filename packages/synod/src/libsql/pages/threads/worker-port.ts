import { MessageChannel, Worker } from 'node:worker_threads'
import { messageOf } from '../../../core/index.ts'
import { StorageFailure } from '../../../machine/index.ts'
import { withResolvers, type Resolvers } from '../../../platform/with-resolvers.ts'
import { threadProgramUrl } from '../assets.ts'
import { receive, send, type ChannelEnd } from './channel.ts'
import type { Closing, Interim, Request, Response, ThreadData } from './messages.ts'

/** Takes what a thread sends before its response. For a `Question`, it returns the answer. */
export type Listener = (message: Interim) => unknown

/** The way to a `ThreadProgram`. It takes one request at a time. A simulation has its own kind. */
export interface ThreadPort {
  /** Blocks until the thread has responded. */
  call(request: Request, listener: Listener): Response
  /** For a request that may take long, on behalf of the statement `sql`. Rejects once the thread has ended. */
  start(request: Request, listener: Listener, sql: string): Promise<Response>
  close(closing: Closing): void
  /** Ends the thread, even inside a statement. Resolves once it can no longer use a file. */
  terminate(): Promise<unknown>
}

/** Rejects if the thread cannot start. */
export type StartThread = (data: ThreadData) => Promise<ThreadPort>

/** A request that is not a user's statement takes microseconds, unless the thread has died. */
const responseWaitMs = 60_000

export async function startWorkerThread(data: ThreadData): Promise<ThreadPort> {
  const { port1, port2 } = new MessageChannel()
  const toThread = sharedInteger()
  const toMember = sharedInteger()
  const channel: ChannelEnd = { port: port2, sent: toMember, received: toThread }

  // Without NODE_OPTIONS, the thread does not run the modules that the application preloads.
  const worker = new Worker(threadProgramUrl('statements'), {
    workerData: { data, channel },
    transferList: [port2],
    env: {},
    execArgv: ['--no-warnings'],
    name: 'synod',
  })

  await new Promise((resolve, reject) => {
    worker.once('message', resolve)
    worker.once('error', reject)
    worker.once('exit', (code) => reject(new Error(`it has exited with the code ${code}`)))
  })
  return new WorkerPort(worker, { port: port1, sent: toThread, received: toMember })
}

function sharedInteger(): Int32Array {
  return new Int32Array(new SharedArrayBuffer(4))
}

/** It keeps the process alive only while a statement runs. */
class WorkerPort implements ThreadPort {
  private readonly worker: Worker
  private readonly channel: ChannelEnd
  /** The request to which the thread has yet to respond. */
  private exchange: { readonly listener: Listener; readonly response: Resolvers<Response> } | undefined
  private isTerminated = false

  constructor(worker: Worker, channel: ChannelEnd) {
    this.worker = worker
    this.channel = channel

    let reason = 'it was stopped'
    channel.port.on('message', (message: Interim | Response) => this.received(message))
    worker.on('error', (error) => (reason = messageOf(error)))
    worker.on('exit', () => this.exchange?.response.reject(new Error(reason)))

    channel.port.unref()
    worker.unref()
  }

  call(request: Request, listener: Listener): Response {
    send(this.channel, request)

    for (;;) {
      const message = receive(this.channel, responseWaitMs) as Interim | Response | undefined
      if (message === undefined)
        throw new StorageFailure('a thread that runs SQL does not respond: restart this member')
      if (message.type === 'response') return message

      this.pass(message, listener)
    }
  }

  start(request: Request, listener: Listener): Promise<Response> {
    send(this.channel, request)
    this.exchange = { listener, response: withResolvers() }
    this.worker.ref()
    return this.exchange.response.promise
  }

  private received(message: Interim | Response): void {
    const { exchange } = this
    if (exchange === undefined || this.isTerminated) return
    if (message.type !== 'response') return this.pass(message, exchange.listener)

    this.exchange = undefined
    this.worker.unref()
    exchange.response.resolve(message)
  }

  private pass(message: Interim, listener: Listener): void {
    const answer = listener(message)
    if (message.type !== 'rows') send(this.channel, { answer })
  }

  close(closing: Closing): void {
    send(this.channel, closing)
  }

  terminate(): Promise<unknown> {
    this.isTerminated = true
    return this.worker.terminate()
  }
}
