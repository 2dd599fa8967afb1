// Texts that a member sends about its own state, and that the command line looks for in responses. A repair is the
// recovery of a member's damaged log from its peers.

/** An entry of `StatusResponse.errors`. Commands recognize it in the responses of every release, so do not reword it. */
export const repairingError: string = 'being repaired from its peers: it has no vote, so stop no other member'

/** Begins the entry of a member that is not ready, and is followed by the reason. Do not reword it either. */
export const cannotApplyError: string = 'this member cannot apply new entries: '

/** Begins the entry that says what a repair needs. The rest of it refers to members by their IDs. */
export const repairWaitError: string = 'the repair is waiting for '

/** Why a member under repair refuses a call. Commands recognize this text too. */
export const repairRefusal: string = 'the log of this member is being repaired from its peers'

/** Why a member refuses a call if it may have missed a change to the permissions. Commands recognize this text too. */
export const catchUpRefusal: string =
  'the permissions were being changed when this member stopped: it needs a quorum to catch up'
