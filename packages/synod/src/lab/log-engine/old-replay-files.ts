import type { MemberOptions } from '../../member/index.ts'
import type { Plan } from '../../simulator/index.ts'

// A replay file stores the plan of a simulated run, so that the run can be repeated exactly. Files of format versions 2
// and 3 were written before some settings existed. To replay such a file as it ran then, each setting that it omits
// gets the value that matches its release, and not today's default.

/** The old releases had neither of these features. */
const oldMemberOptions: Partial<MemberOptions> = { fastFailover: false, watermarks: false }

/**
 * The settings that the old files imply, in one group for the member and one for each engine. An explicit `undefined`
 * overrides today's default too, when the settings are merged with the defaults.
 */
const oldSettings = {
  member: oldMemberOptions,
  raft: { electionTimeoutMax: undefined },
  multiPaxos: { electionTimeoutMax: undefined },
  pbft: { fastFailover: false },
}

/** Returns the settings with which a plan runs. `fromVersion` is set only for a plan from an older replay file. */
export function settingsOf({ settings, fromVersion }: Plan): unknown {
  if (fromVersion === undefined) return settings

  // Complete each group. A setting that the file states wins over the implied one.
  const stated = settings as Readonly<Record<string, object>>
  const completed = { ...stated }
  for (const [group, defaults] of Object.entries(oldSettings)) completed[group] = { ...defaults, ...stated[group] }
  return completed
}
