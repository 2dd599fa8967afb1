import type { Environment, TimerName } from './contract.ts'

/**
 * The environment that a protocol gives to a subprotocol that runs inside it. A subprotocol can send messages and set
 * timers, but cannot write to the journal.
 */
export type SubprotocolEnvironment<Message> = Omit<Environment<Message, never>, 'persist'>

/**
 * The base class for a protocol that runs inside another, such as a failure detector or a broadcast.
 *
 * A subprotocol's state is a part of the outer protocol's state object. The model checker or a test may replace that
 * object between two events. So a subprotocol fetches its state anew on each access, and must keep none in its fields.
 */
export class Subprotocol<State> {
  private readonly currentState: () => State

  constructor(currentState: () => State) {
    this.currentState = currentState
  }

  protected get state(): State {
    return this.currentState()
  }
}

/**
 * Creates the environment for the subprotocol `name` from the outer protocol's `env`. `wrap` turns each message of the
 * subprotocol into a message of the outer protocol. The subprotocol's timers reach the outer protocol as `name:timer`,
 * and `subprotocolTimer` removes that prefix again.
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
