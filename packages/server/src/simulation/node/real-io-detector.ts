import { createHook } from 'node:async_hooks'
import type { AsyncHook } from 'node:async_hooks'
import { running } from '../os/process.ts'
import { RealIo } from './real-io.ts'
import { adoptImmediate } from './saved-immediate.ts'

// A simulation can be replayed only if nothing in it depends on real time. Most of Node.js's I/O is replaced with
// simulated I/O elsewhere. This file detects what is left, and fails the simulation with an error that names it.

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

    // The simulated process whose code is running. There is none in the test runner's own code.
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
