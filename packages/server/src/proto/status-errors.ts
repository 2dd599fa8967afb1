/** An entry of `StatusResponse.errors`. Commands recognize it in the responses of every release, so do not reword it. */
export const repairingError: string = 'being repaired from its peers: it has no vote, so stop no other member'

/** Begins the entry of a member that is not ready, and is followed by the reason. Do not reword it either. */
export const cannotApplyError: string = 'this member cannot apply new entries: '
