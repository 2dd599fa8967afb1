/** The pages and settings that a member's errors name. The server and the library each have their own. */
export interface Manual {
  /** The page on how to continue from one surviving member. */
  readonly disasterRecovery: string
  /** The page on how to accept that all volumes were restored. */
  readonly restoredVolumes: string
  /** The section on how to choose between two histories. */
  readonly forks: string
  readonly haltedMember: string
  /** The setting that accepts a restore, with `NAME` as its value. */
  readonly restoreSetting: string
  /** The setting with the peers' addresses. */
  readonly peersSetting: string
  /** The settings that say which member of which cluster this is. */
  readonly identitySettings: string
}

const serverManual: Manual = {
  disasterRecovery: 'docs/operate/disaster-recovery.md',
  restoredVolumes: 'docs/operate/disaster-recovery.md',
  forks: 'docs/operate/disaster-recovery.md#if-the-history-has-forked',
  haltedMember: 'docs/operate/troubleshooting.md#a-member-has-halted',
  restoreSetting: '--accept-reverted-majority=NAME',
  peersSetting: '--initial-cluster',
  identitySettings: '--data-dir, --name, --initial-cluster and --initial-cluster-token',
}

export function manualOf(options: { readonly manual?: Manual }): Manual {
  return options.manual ?? serverManual
}
