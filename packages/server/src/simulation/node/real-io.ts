import { EventLoop } from '../os/event-loop.ts'
import type { Process } from '../os/process.ts'

// A simulation can be replayed only if nothing in it depends on real time. So an operation that is not simulated fails
// the simulation, with an error that names it.

const grpcMessage =
  'real I/O in a simulation: @grpc/grpc-js, which etcd3 also uses, needs node:http2, which is not simulated. ' +
  'Use world.connect() to reach the cluster, and a fake for any other gRPC service.'

/** The error for an operation that completes in real time. Its message ends with the program's line that started it. */
export class RealIo extends Error {
  override readonly name = 'RealIo'

  constructor(what: string, remedy: string = 'Do it before simulateCluster, or replace it with a fake') {
    const { stackTraceLimit } = Error
    // Many frames of Node.js come before the program's own frame, so the default limit of 10 would cut that off.
    Error.stackTraceLimit = 30
    super(`real I/O in a simulation: ${what}. ${remedy}.`)
    Error.stackTraceLimit = stackTraceLimit

    const frames = (this.stack ?? '').split('\n').filter((line) => line.startsWith('    at '))
    // A gRPC client's first real I/O is often a DNS query. Faking that would not help, because the client also needs
    // HTTP/2. So it gets a message of its own.
    if (frames.some((line) => /@grpc[/\\]grpc-js/.test(line))) this.message = grpcMessage

    // Skip the frames of Node.js, those without a file, and those of the simulation's own folders `node` and `os`.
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
