import type { CallIdentity } from '../../machine/index.ts'

type Key = Pick<CallIdentity, 'session' | 'sequence'>

/** Maps a call, by its session and sequence number, to a value. The values of a session stay in insertion order. */
export class CallMap<Value> {
  private readonly sessions = new Map<number, Map<number, Value>>()

  get isEmpty(): boolean {
    return this.sessions.size === 0
  }

  get({ session, sequence }: Key): Value | undefined {
    return this.sessions.get(session)?.get(sequence)
  }

  set({ session, sequence }: Key, value: Value): void {
    const values = this.sessions.get(session) ?? new Map<number, Value>()
    values.set(sequence, value)
    this.sessions.set(session, values)
  }

  delete({ session, sequence }: Key): void {
    const values = this.sessions.get(session)
    values?.delete(sequence)
    if (values?.size === 0) this.sessions.delete(session)
  }

  /** Returns a copy, so the map may be changed meanwhile. */
  values(): Value[] {
    const all: Value[] = []
    for (const values of this.sessions.values()) for (const value of values.values()) all.push(value)
    return all
  }
}
