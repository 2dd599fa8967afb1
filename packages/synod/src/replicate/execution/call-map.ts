import type { CallIdentity } from '../../machine/index.ts'

/** A call is identified by the session of its sender, and by its sequence number within that session. */
type Key = Pick<CallIdentity, 'session' | 'sequence'>

/** A map whose keys are calls. The values of one session stay in insertion order. */
export class CallMap<Value> {
  /** The outer key is the session, and the inner key is the sequence number. No inner map is empty. */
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

  /** Returns all values in a new array, so the caller may change the map while it iterates over them. */
  values(): Value[] {
    const all: Value[] = []
    for (const values of this.sessions.values()) for (const value of values.values()) all.push(value)
    return all
  }
}
