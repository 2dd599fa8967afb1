// Texts that a member sends about its own state. The command line recognizes them in responses, including those of
// members that run another release, so they must not be reworded.
//
// A repair is the recovery of a member's damaged log from its peers.

/** In `StatusResponse.errors`, while the member is being repaired. */
export const repairingError: string = 'being repaired from its peers: it has no vote, so stop no other member'

/** In `StatusResponse.errors`, while the member is not ready. The reason follows this text. */
export const cannotApplyError: string = 'this member cannot apply new entries: '

/** In `StatusResponse.errors`, while a repair is held up. What it needs follows, with members named by their IDs. */
export const repairWaitError: string = 'the repair is waiting for '

/** In `StatusResponse.errors`, while a recovery from restored volumes is held up. It names members by their IDs. */
export const recoveryError: string = 'recovery: '

/** The reason with which a member refuses a call while it is being repaired. */
export const repairRefusal: string = 'the log of this member is being repaired from its peers'

/** The reason with which a restarted member refuses a call if it may have missed a change to the permissions. */
export const catchUpRefusal: string =
  'the permissions were being changed when this member stopped: it needs a quorum to catch up'

/** In `StatusResponse.errors`, for each peer that refuses this member's connections. Its ID and its reason follow. */
export const refusedByPeerError: string = 'refused by member '
