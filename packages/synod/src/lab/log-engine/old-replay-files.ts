import { overlay, type NodeId } from '../../core/index.ts'
import type { MemberOptions } from '../../member/index.ts'
import type { Plan } from '../../simulator/index.ts'
import type { MemberEnvironment } from './engine-observer.ts'

// This is the only place that turns off production's behavior, so that older replay files keep their events.

const oldMemberOptions: Partial<MemberOptions> = { fastFailover: false, watermarks: false }

/** The settings that replay files of versions 2 and 3 imply, where they differ from production's defaults. */
const oldSettings = {
  member: oldMemberOptions,
  raft: { electionTimeoutMax: undefined },
  multiPaxos: { electionTimeoutMax: undefined },
  pbft: { fastFailover: false },
}

/** Returns the settings with which a plan runs. */
export function settingsOf({ settings, fromVersion }: Plan): unknown {
  if (fromVersion === undefined) return settings
  const stated = settings as Readonly<Record<string, object>>
  const groups = Object.entries(oldSettings).map(([name, old]) => [name, { ...old, ...stated[name] }] as const)
  return { ...stated, ...Object.fromEntries(groups) }
}

/** Returns the environment with which a plan's engines run. In older files, no message is deferred or backlog measured. */
export function environmentOf<Message, Durable>(
  { fromVersion }: Plan,
  env: MemberEnvironment<Message, Durable>,
): MemberEnvironment<Message, Durable> {
  if (fromVersion === undefined) return env
  const unmeasured: object = { backlog: undefined }
  return overlay(env, { ...unmeasured, sendAhead: (to: NodeId, message: Message) => env.sendAhead(to, message) })
}
