import type { Environment, TimerName } from './contract.ts'

/**
 * The environment that a protocol gives a subprotocol. It wraps messages, and prefixes timers with the subprotocol's
 * name.
 */
export type SubprotocolEnvironment<Message> = Omit<Environment<Message, never>, 'persist'>

/**
 * The base class for a protocol that runs inside another, such as a failure detector or a broadcast. Its state is part
 * of the outer protocol's state, which may be replaced between events. It therefore fetches the current state on each
 * access, and must not keep state of its own.
 */
export class Subprotocol<State> {
  private readonly currentState: () => State

  constructor(currentState: () => State) {
    this.currentState = currentState
  }

  protected get state(): State {
    return this.currentState()
  }

  /** @deprecated Use `state`. */
  protected get own(): State {
    return this.currentState()
  }
}

/**
 * Creates the environment for the subprotocol `name`. Its timers reach the outer protocol as `name:timer`; see
 * `subprotocolTimer`.
 */
export function subprotocolEnvironment<Inner, Outer>(
  env: Omit<Environment<Outer, never>, 'persist'>,
  name: string,
  wrap: (message: Inner) => Outer,
): SubprotocolEnvironment<Inner> {
  return {
    self: env.self,
    send: (to, message) => env.send(to, wrap(message)),
    sendAhead: (to, message, isDeferrable) => env.sendAhead(to, wrap(message), isDeferrable),
    setTimer: (timer, min, max) => env.setTimer(`${name}:${timer}`, min, max),
    clearTimer: (timer) => env.clearTimer(`${name}:${timer}`),
    choose: (alternatives) => env.choose(alternatives),
  }
}

/** Returns the timer's name within the subprotocol `name`, or undefined if the timer does not belong to it. */
export function subprotocolTimer(name: string, timer: TimerName): TimerName | undefined {
  return timer.startsWith(`${name}:`) ? timer.slice(name.length + 1) : undefined
}
