/** An entry of `StatusResponse.errors`. Commands recognize it in the responses of every release, so do not reword it. */
export const repairingError: string = 'being repaired from its peers: it has no vote, so stop no other member'
