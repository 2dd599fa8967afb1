/** Hosts a protocol that has no state machine or clients, with the member's journal, timers and disk identity. */
export { admitAll, type Admission } from './admission.ts'
export { DirectoryAdmission } from './directory-admission.ts'
export { signerFeature } from './joiner-handshakes.ts'
export { Joiners, joinerTickInterval } from './joiners.ts'
export type { LostDirectory, Role } from './lost-directory.ts'
export type { OpenProtocol } from './open-protocol.ts'
export { Participant } from './participant.ts'
export type { ParticipantEnvironment, ParticipantObserver, ParticipantParts, Responds } from './participant-parts.ts'
