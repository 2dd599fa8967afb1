/** The pages of the manual that a member's errors name. The server and the library each have their own procedures. */
export interface ManualPages {
  /** How to continue from one surviving member. */
  readonly disasterRecovery: string
  /** How to accept that all volumes were restored. */
  readonly restoredVolumes: string
  readonly haltedMember: string
}

const serverPages: ManualPages = {
  disasterRecovery: 'docs/operate/disaster-recovery.md',
  restoredVolumes: 'docs/operate/disaster-recovery.md',
  haltedMember: 'docs/operate/troubleshooting.md#a-member-has-halted',
}

export function manualPagesOf(options: { readonly manualPages?: ManualPages }): ManualPages {
  return options.manualPages ?? serverPages
}
