import type { Environment, TimerName } from './contract.ts'

/** What a protocol gives to a subprotocol: messages are wrapped, and timers carry the name of the subprotocol as a prefix. */
export type SubprotocolEnvironment<Message> = Omit<Environment<Message, never>, 'persist'>

/**
 * A protocol inside another one, such as a failure detector or a broadcast. Its state is a part of the outer protocol's state,
 * which may be another object after each event. So the subprotocol asks for the current object each time, and keeps nothing.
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

/** The environment of the subprotocol of that name. Its timers reach the outer protocol as `name:timer`: see `subprotocolTimer`. */
export function subprotocolEnvironment<Inner, Outer>(
  env: Omit<Environment<Outer, never>, 'persist'>,
  name: string,
  wrap: (message: Inner) => Outer,
): SubprotocolEnvironment<Inner> {
  return {
    self: env.self,
    send: (to, message) => env.send(to, wrap(message)),
    sendAhead: (to, message, isNews) => env.sendAhead(to, wrap(message), isNews),
    setTimer: (timer, min, max) => env.setTimer(`${name}:${timer}`, min, max),
    clearTimer: (timer) => env.clearTimer(`${name}:${timer}`),
    choose: (alternatives) => env.choose(alternatives),
  }
}

/** The name of the timer inside that subprotocol; undefined: the timer belongs to another part. */
export function subprotocolTimer(name: string, timer: TimerName): TimerName | undefined {
  return timer.startsWith(`${name}:`) ? timer.slice(name.length + 1) : undefined
}
