import type { MemberOptions } from '../../member/index.ts'
import type { Plan } from '../../simulator/index.ts'

// A setting that an older replay file omits has the default of its release, and not today's.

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
  const completed = { ...stated }
  for (const [group, defaults] of Object.entries(oldSettings)) completed[group] = { ...defaults, ...stated[group] }
  return completed
}
