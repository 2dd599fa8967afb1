import { createHook } from 'node:async_hooks'
import type { AsyncHook } from 'node:async_hooks'
import { EventLoop } from '../os/event-loop.ts'
import { running } from '../os/process.ts'
import type { Process } from '../os/process.ts'
import { adoptImmediate } from './saved-immediate.ts'

// A simulation can be replayed only if nothing in it depends on real time. Most of Node.js's I/O is replaced with
// simulated I/O elsewhere. This file detects what is left, and fails the simulation with an error that names it.

const grpcMessage =
  'real I/O in a simulation: @grpc/grpc-js, which etcd3 also uses, needs node:http2, which is not simulated. ' +
  'Use world.connect() to reach the cluster, and a fake for any other gRPC service.'

/** The error for an operation that completes in real time. Its message ends with the program's line that started it. */
export class RealIo extends Error {
  override readonly name = 'RealIo'

  constructor(what: string, remedy: string = 'Do it before simulateCluster, or replace it with a fake') {
    const { stackTraceLimit } = Error
    // The program's own frame lies below many of Node.js, and the default limit of 10 would cut it off.
    Error.stackTraceLimit = 30
    super(`real I/O in a simulation: ${what}. ${remedy}.`)
    Error.stackTraceLimit = stackTraceLimit

    const frames = (this.stack ?? '').split('\n').filter((line) => line.startsWith('    at '))
    // A gRPC client is often caught at its DNS query first. Fixing that would not help, because it also needs HTTP/2.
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
 * A simulated process may run only during an event of its own simulation. If it is running at any other time, something
 * real has resumed it, such as a promise for the contents of a file. This fails the simulation in that case.
 */
export function checkTurn(process: Process): void {
  if (EventLoop.current !== process.loop)
    process.fail(new RealIo('waiting for a promise or an event from outside the simulation'))
}

/**
 * Descriptions of real operations, by the type of the asynchronous resource that Node.js creates for them. "Not
 * prevented" warns the user that the operation had already started, and may have had an effect.
 */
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

/**
 * Whether the timer that is being created is one that Node.js sets for its own upkeep, judging by the call stack. Such
 * timers are harmless, because they never call the program. They must not be simulated either, because whether Node.js
 * sets one depends on earlier runs.
 */
function isHousekeeping(): boolean {
  const upkeepFunctions = /(setupConnectionsTracking|freeParser|bufferResourceTiming|queuePending) \(node:/
  // This error is never thrown. `RealIo` is used because it captures a long stack trace.
  const { stack = '' } = new RealIo('a timer')
  return upkeepFunctions.test(stack)
}

/**
 * Node.js calls this hook's `init` for every asynchronous resource that it creates, such as a timer or a file request.
 * If a simulated process has caused a resource that waits for something real, the simulation fails.
 */
export const realIoDetector: AsyncHook = createHook({
  // We ignore promises. Versions of Node.js that have this option then run them at full speed.
  trackPromises: false,
  init(_id, type, _trigger, resource) {
    // These three are frequent, and never wait for anything real.
    if (type === 'PROMISE' || type === 'SimulatedTimer' || type === 'TickObject') return

    const process = running.getStore()
    if (process === undefined) return

    if ((type === 'Timeout' || type === 'Immediate') && isHousekeeping()) return

    // A real immediate need not fail the simulation, because it can still be replaced with a simulated one.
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
      // A type such as PBKDF2REQUEST is a cryptographic job. Synchronous jobs are allowed, and create the same
      // resource. Only an asynchronous job gets an `ondone` callback, and that is set after this hook, so we look again
      // in a microtask. The error is created now, while the caller is still on the stack.
      const error = new RealIo('asynchronous cryptography, which runs in a thread pool')
      queueMicrotask(() => {
        if ('ondone' in resource) process.fail(error)
      })
    }
  },
})
