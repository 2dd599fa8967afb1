/** A clock that the nodes of a chain share. It showed `shown` at the real time `since`, and runs slower from then on. */
export interface ChainClock {
  readonly since: number
  readonly shown: number
  readonly slowdown: number
}

export const realClock: ChainClock = { since: 0, shown: 0, slowdown: 1 }

export function dateOn({ since, shown, slowdown }: ChainClock): number {
  return shown + (Date.now() - since) / slowdown
}

export function atHalfSpeed(clock: ChainClock): ChainClock {
  return { since: Date.now(), shown: dateOn(clock), slowdown: 2 * clock.slowdown }
}
