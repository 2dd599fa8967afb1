import type { Process } from '../os/process.ts'

/**
 * Gives each simulated process its own copy of something that Node.js has only once, such as the global connection
 * pool. Returns the function that looks up a process's copy, and creates it at its first use.
 */
export function perProcess<State extends object>(create: (process: Process) => State): (process: Process) => State {
  const states = new WeakMap<Process, State>()
  return (process) => {
    const state = states.get(process) ?? create(process)
    states.set(process, state)
    return state
  }
}
