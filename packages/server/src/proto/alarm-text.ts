import type { Decoded } from './message-types.ts'
import { enums } from './schema.ts'

/** Formats an alarm as etcd's tools do, including the trailing space. */
export function alarmText({ member, alarm }: Decoded<'AlarmMember'>): string {
  return `memberID:${member} alarm:${alarmName(alarm)} `
}

/** The name of an alarm type, such as NOSPACE. The enum's names are listed in the order of their numbers, from 0. */
export function alarmName(alarm: number): string {
  return Object.keys(enums.AlarmType)[alarm] ?? String(alarm)
}
