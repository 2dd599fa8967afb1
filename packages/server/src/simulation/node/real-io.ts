import { createHook } from 'node:async_hooks'
import type { AsyncHook } from 'node:async_hooks'
import { EventLoop } from '../os/event-loop.ts'
import { running } from '../os/process.ts'
import type { Process } from '../os/process.ts'
import { adoptImmediate } from './saved-immediate.ts'

const grpcMessage =
  'real I/O in a simulation: @grpc/grpc-js, which etcd3 also uses, needs node:http2, which is not simulated. ' +
  'Use world.connect() to reach the cluster, and a fake for any other gRPC service.'

/** A simulated process has started something that completes in real time, so its run could not be replayed. */
export class RealIo extends Error {
  override readonly name = 'RealIo'

  constructor(what: string, remedy: string = 'Do it before simulateCluster, or replace it with a fake') {
    const { stackTraceLimit } = Error
    // Keep more frames than usual, because the program's own frame lies below many of Node.js.
    Error.stackTraceLimit = 30
    super(`real I/O in a simulation: ${what}. ${remedy}.`)
    Error.stackTraceLimit = stackTraceLimit

    const frames = (this.stack ?? '').split('\n').filter((line) => line.startsWith('    at '))
    // A gRPC client may first be caught at a DNS query, but the reason why it cannot run is HTTP/2. Say that instead.
    if (frames.some((line) => /@grpc[/\\]grpc-js/.test(line))) this.message = grpcMessage

    const internalFrame = /node:|<anonymous>\)|[/\\]simulation[/\\](?:node|os)[/\\]/
    const caller = frames.find((line) => !internalFrame.test(line))
    if (caller !== undefined) this.message += `\n${caller}`
  }
}

/** Fails the simulation even if the caller catches the error. */
export function refuseRealIo(process: Process, what: string, remedy?: string): never {
  const error = new RealIo(what, remedy)
  process.fail(error)
  throw error
}

/**
 * Fails the simulation if the process is running although it is not its simulation's turn. Something real, such as a
 * promise for a file, has then resumed it.
 */
export function checkTurn(process: Process): void {
  if (EventLoop.current !== process.loop)
    process.fail(new RealIo('waiting for a promise or an event from outside the simulation'))
}

/** Descriptions of real operations, by the type of the asynchronous resource that Node.js creates for them. */
const operations: Readonly<Record<string, string>> = {
  FSREQCALLBACK: 'a file operation, which was not prevented',
  FSREQPROMISE: 'a file operation or an import(), which was not prevented',
  FSEVENTWRAP: 'a file watcher',
  GETADDRINFOREQWRAP: 'a DNS lookup',
  GETNAMEINFOREQWRAP: 'a DNS lookup',
  QUERYWRAP: 'a DNS query',
  HTTP2SESSION: 'an HTTP/2 session',
  UDPWRAP: 'a UDP socket, which was not prevented',
  Timeout:
    'a real timer, from a reference to setTimeout or setInterval that was saved before synod/server/testing was imported',
}

/** Whether Node.js is setting a timer for its own upkeep. These never call the program, and depend on earlier seeds. */
function isHousekeeping(): boolean {
  // The error is created only for its long stack trace.
  const functions = /(setupConnectionsTracking|freeParser|bufferResourceTiming|queuePending) \(node:/
  return functions.test(new RealIo('a timer').stack ?? '')
}

/** Fails the seed if a simulated process starts a real operation that no replacement has caught. */
export const realIoDetector: AsyncHook = createHook({
  // Where Node.js has this option, promises then run at their usual speed.
  trackPromises: false,
  init(_id, type, _trigger, resource) {
    // `type` names the asynchronous resource that Node.js is creating. These three never wait for anything real.
    if (type === 'PROMISE' || type === 'SimulatedTimer' || type === 'TickObject') return

    const process = running.getStore()
    if (process === undefined) return

    if ((type === 'Timeout' || type === 'Immediate') && isHousekeeping()) return
    if (type === 'Immediate') {
      adoptImmediate(process, resource)
      return
    }
    if (type === 'MESSAGEPORT') {
      const remedy = 'Use an EventEmitter within a process, and a socket between processes'
      process.fail(new RealIo('a MessageChannel or BroadcastChannel, which delivers in real time', remedy))
      return
    }

    const operation = operations[type]
    if (operation !== undefined) {
      process.fail(new RealIo(operation))
    } else if (type.endsWith('REQUEST')) {
      // Synchronous cryptography creates the same resources, but gives them no callback.
      const error = new RealIo('asynchronous cryptography, which runs in a thread pool')
      queueMicrotask(() => {
        if ('ondone' in resource) process.fail(error)
      })
    }
  },
})
