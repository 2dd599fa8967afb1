import { missingConsentText, today, type JoinFailure } from 'synod/internal/runtime'
import type { ServerConfig } from '../config/server-config.ts'

/** Says why this member cannot join an existing cluster, and which flag or command fixes that. */
export function explainJoinFailure(
  failure: JoinFailure,
  { name, directory, engine, self: { peerUrl } }: ServerConfig,
): string {
  switch (failure.code) {
    case 'no-consent':
      return `--data-dir ${directory} holds no data, and ${missingConsentText(`--create ${today()}`)}`
    case 'no-seeds':
      return (
        '--initial-cluster-state is existing, but --initial-cluster names no other member: name at least one running member, ' +
        `as in ${name}=${peerUrl},other=http://host:2380`
      )
    case 'no-agreement':
      return `cannot get the membership from any member in --initial-cluster:\n${failure.failures.join('\n')}`
    case 'several-clusters':
      return (
        'the members in --initial-cluster belong to different clusters: stop those that are left over from before a ' +
        `recovery, or leave them out of --initial-cluster:\n${failure.seeds.join('\n')}`
      )
    case 'not-added': {
      const unreachable = failure.failures.join('\n')
      const retry =
        unreachable === '' ? '' : `\nif it was just added, start it again when these members respond:\n${unreachable}`
      return (
        `cluster ${failure.cluster} has no member at ${peerUrl} (--initial-advertise-peer-urls): add it first, with ` +
        `synod member add ${name} --peer-urls ${peerUrl} --endpoints …${retry}`
      )
    }
    case 'other-engine': {
      const { cluster, protocol } = failure
      return `cluster ${cluster} uses the engine ${protocol}, but this member is set to ${engine}: start it with --engine=${protocol}`
    }
    case 'other-disk':
      return (
        `--data-dir ${directory} holds no data, but member ${failure.self} (${peerUrl}) has run before with another disk: ` +
        `if that disk is lost, remove the member and add it again (synod member remove ${failure.self})`
      )
  }
}
