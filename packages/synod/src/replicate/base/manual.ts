import type { MemberOptions } from '../../member/index.ts'

/** The pages and options that a member's errors name. `synod/libsql` and `replicate()` have the same. */
export const libraryManual: NonNullable<MemberOptions['manual']> = {
  disasterRecovery: 'docs/replicate/troubleshooting.md#disaster-recovery-from-one-directory',
  restoredVolumes: 'docs/replicate/troubleshooting.md#restore-all-volumes',
  haltedMember: 'docs/replicate/troubleshooting.md#when-a-member-stops',
  restoreSetting: "`acceptRevertedMajority: 'NAME'`",
  peersSetting: '`members`',
  identitySettings: '`data`, `node` and `members`',
}

/** Adds the page that explains the codes to the reason for a halt or a failed start, unless that names a page. */
export function withManualPage(reason: string): string {
  return reason.includes('docs/replicate/') ? reason : `${reason} (${libraryManual.haltedMember})`
}
