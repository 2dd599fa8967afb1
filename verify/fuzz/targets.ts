import type { Targets } from './target.ts'
import { bitcoin } from './targets/bitcoin.ts'
import { etcdFileTargets } from './targets/etcd-files.ts'
import { formatTargets } from './targets/formats.ts'
import { frames } from './targets/frames.ts'
import { historyTargets } from './targets/histories.ts'
import { hpack } from './targets/hpack.ts'
import { largeRequest } from './targets/hrana-large.ts'
import { hranaTargets } from './targets/hrana.ts'
import { http2 } from './targets/http2.ts'
import { journalRecovery } from './targets/journal-recovery.ts'
import { jwt } from './targets/jwt.ts'
import { protobufTargets } from './targets/protobuf.ts'
import { protocolTargets } from './targets/protocols.ts'
import { stateMachineTargets } from './targets/state-machines.ts'
import { userFileTargets } from './targets/user-files.ts'

/** Every decoder of input from outside the process. A target with the name of a format replaces that format's default. */
export const targets: Targets = {
  ...formatTargets,
  ...protocolTargets,
  ...stateMachineTargets,
  ...protobufTargets,
  ...etcdFileTargets,
  ...historyTargets,
  ...hranaTargets,
  ...userFileTargets,
  'hrana-large': largeRequest,
  'journal-recovery': journalRecovery,
  frames,
  http2,
  hpack,
  jwt,
  bitcoin,
}

/** The approximate time per input, relative to a binary codec. `--inputs` is divided by it. */
export function costOf(name: string): number {
  if (name === 'hrana-large') return 1000
  if (/^(?:bbolt|etcd-wal|frames|http2|journal-recovery|recording|scenario|settings-file|signers-file)$/.test(name))
    return 25
  return /^(?:history|machine|store)-|^(?:client-messages|gateway|journal|jwt|pem|replay|txn)$/.test(name) ? 4 : 1
}
