import type { Digests } from '../core/index.ts'
import { defaultMemberOptions } from '../member/index.ts'
import type { EngineSettings } from './engine.ts'

/**
 * Returns the settings for an engine that is used only to read the journal of a stopped member, in order to salvage its
 * data. The engine is never started, so the cluster's name and the timing are placeholders. It needs no keys either,
 * because the member verified each signature before it wrote the record.
 */
export function neverStarted(digests: Digests): EngineSettings {
  return {
    cluster: 'salvage',
    timing: { electionTimeoutMin: 1000, heartbeatInterval: 100 },
    snapshotEntries: defaultMemberOptions.snapshots.entries,
    signatures: { sign: needsKeys, verify: needsKeys },
    digests,
  }
}

function needsKeys(): never {
  throw new TypeError('reading a journal must not sign or verify')
}
