import { objectId, sequence, set, utf8 } from './der.ts'

// Reads and encodes the names in a certificate's subject and issuer fields.

/**
 * The form in which Node.js returns a subject or an issuer. For an empty one (RFC 5280 §4.1.2.6) it returns undefined,
 * although its types say otherwise.
 */
type Subject = string | undefined

/** Returns undefined if there is no common name. Many certificates have only subject alternative names. */
export function commonNameOf(subject: Subject): string | undefined {
  return /^CN=(.*)$/m.exec(subject ?? '')?.[1]
}

/** The subject in readable form. */
export function subjectText(subject: Subject): string {
  return commonNameOf(subject) ?? subject?.replaceAll('\n', ', ') ?? '-'
}

/** The OIDs of the parts of a name. */
const namePartIds = { commonName: '2.5.4.3', organization: '2.5.4.10' } as const

/** Encodes the name "O=Synod, CN=commonName" in DER. */
export function distinguishedName(commonName: string): Uint8Array {
  const part = (id: string, text: string): Uint8Array => set(sequence(objectId(id), utf8(text)))
  return sequence(part(namePartIds.organization, 'Synod'), part(namePartIds.commonName, commonName))
}
