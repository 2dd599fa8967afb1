// An alarm is part of etcd's API. While one is active, the store refuses some requests: for example, the alarm NOSPACE
// stops the writes that add data. A member raises an alarm when it finds a problem, and an operator can raise one too.

/** The alarm types, numbered as in etcd's API. There, 0 means no alarm, or all alarms in a query. */
export const alarmTypes = { noSpace: 1, corrupt: 2 } as const

/** An alarm that was raised by a member or on its behalf. */
export interface Alarm {
  readonly member: bigint
  /** One of `alarmTypes`. */
  readonly alarm: number
  /**
   * If the member raised the alarm itself because the store was too large, this is the size limit that was exceeded.
   * It is 0 for an alarm that was raised manually, which can only be cleared manually.
   */
  readonly quotaBytes: number
}

/** The store's active alarms, at most one for each type and member. There are few, so a list is enough. */
export class Alarms {
  /** Sorted by type and member. The array is replaced, never modified, so readers may keep it. */
  list: readonly Alarm[] = []
  // Every write checks the following two flags, so they are kept up to date instead of being computed from the list.

  /** Whether any member has a NOSPACE alarm. */
  noSpace = false
  /** Whether any member has a CORRUPT alarm. */
  corrupt = false

  find(alarm: number, member: bigint): Alarm | undefined {
    return this.list.find((active) => active.alarm === alarm && active.member === member)
  }

  /**
   * Raises an alarm, and returns the one that is now active. It replaces the member's earlier alarm of the same type,
   * unless that one was raised manually (`quotaBytes` is 0) or for the same quota.
   */
  raise(raised: Alarm): Alarm {
    const known = this.find(raised.alarm, raised.member)
    if (known !== undefined && (known.quotaBytes === 0 || known.quotaBytes === raised.quotaBytes)) return known

    const others = this.list.filter((active) => active !== known)
    this.replace([...others, raised].toSorted(inOrder))
    return raised
  }

  /**
   * Clears an alarm and returns it, or returns undefined if nothing was cleared.
   *
   * A manual request (`quotaBytes` is 0) clears the member's alarm however it was raised. A member's own request names
   * a quota, and clears only an alarm that was raised for that quota. While the request was on its way, the alarm may
   * have been raised again, manually or for another quota, and that newer alarm must stay.
   */
  clear({ alarm, member, quotaBytes }: Alarm): Alarm | undefined {
    const known = this.find(alarm, member)
    if (known === undefined || (quotaBytes !== 0 && quotaBytes !== known.quotaBytes)) return undefined

    this.replace(this.list.filter((active) => active !== known))
    return known
  }

  private replace(list: readonly Alarm[]): void {
    this.list = list
    this.noSpace = list.some(({ alarm }) => alarm === alarmTypes.noSpace)
    this.corrupt = list.some(({ alarm }) => alarm === alarmTypes.corrupt)
  }
}

/** Whether this release of Synod knows the alarm type. */
export function isAlarmType(alarm: number): boolean {
  return alarm === alarmTypes.noSpace || alarm === alarmTypes.corrupt
}

/** Compares alarms by type, and then by member. */
export function inOrder(a: Alarm, b: Alarm): number {
  if (a.alarm !== b.alarm) return a.alarm - b.alarm
  if (a.member === b.member) return 0
  return a.member < b.member ? -1 : 1
}
