import type { Application } from '../libsql/application.ts'

/** Three members that serve HTTP on loopback. */
export interface Servers {
  readonly members: Application
  readonly ports: readonly number[]
  readonly leaderPort: number
  readonly token: string
}

export const callers = 64
