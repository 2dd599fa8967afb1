import { bundle, ca, Certificate, type Profile } from '../fixtures/company-pki.ts'

// The cases of the company-certificates tests: hierarchies of CAs, and whether a leaf from each must be accepted.

interface Hierarchy {
  /** The certificates in the verifier's CA file. */
  readonly trusted: readonly Certificate[]
  /** The CA that issues the leaf. */
  readonly issuer: Certificate
  /** The certificates that follow the leaf in its file. */
  readonly sent?: readonly Certificate[]
  readonly revoked?: Certificate
  readonly leaf?: Profile
}

/** `revoked` means refused by whoever has the revocation list. etcd's verdict is given only where it differs. */
type Verdict = 'accepted' | 'refused' | 'revoked'
type Row = readonly [name: string, hierarchy: Hierarchy, synod: Verdict, etcd?: Verdict]

/**
 * A root, an intermediate and an issuing CA. By default, the root is trusted and the other two are sent. `change` gets
 * the three in that order, and returns the fields that differ from the default.
 */
function tiers(
  change: (root: Certificate, middle: Certificate, issuer: Certificate) => Partial<Hierarchy> = () => ({}),
  profiles: { readonly root?: Profile; readonly middle?: Profile } = {},
): Hierarchy {
  const root = ca(undefined, profiles.root)
  const middle = ca(root, profiles.middle)
  const issuer = ca(middle)
  return { trusted: [root], issuer, sent: [issuer, middle], ...change(root, middle, issuer) }
}

const withLeaf = (leaf: Profile): Hierarchy => tiers(() => ({ leaf }))
const withMiddle = (middle: Profile): Hierarchy => tiers(undefined, { middle })
/** The intermediate is trusted in place of the root. */
const withAnchor = (middle: Profile): Hierarchy => tiers((_, anchor) => ({ trusted: [anchor] }), { middle })
const expired: Profile = { days: [-2, -1] }
const namesake: Profile = { commonNames: ['etcd-ca'] }
const oldRoot = ca()

const rows: readonly Row[] = [
  ['a complete chain', tiers(), 'accepted'],
  ['a chain in reverse order', tiers((...sent) => ({ sent })), 'accepted'],
  ['an unrelated CA in the chain', tiers((_, middle, issuer) => ({ sent: [ca(), issuer, middle] })), 'accepted'],
  ['a missing intermediate', tiers((_, middle) => ({ sent: [middle] })), 'refused'],
  ['an untrusted root', tiers((...sent) => ({ trusted: [], sent })), 'refused'],
  [
    'a cross-signed root',
    tiers((root, ...rest) => ({ trusted: [oldRoot], sent: [...rest, ca(oldRoot, { renews: root })] })),
    'accepted',
  ],
  [
    'an expired copy before the renewed intermediate',
    tiers((root, middle, issuer) => ({ sent: [issuer, ca(root, { renews: middle, ...expired }), middle] })),
    'accepted',
  ],
  [
    'an expired cross-signature of the trusted root',
    tiers((root, ...rest) => ({ sent: [...rest, ca(oldRoot, { renews: root, ...expired })] })),
    'accepted',
  ],
  [
    'an expired copy before the renewed root',
    tiers((root) => ({ trusted: [ca(undefined, { renews: root, ...expired }), root] })),
    'accepted',
  ],
  [
    'a root after another with its name, without key identifiers',
    tiers((root) => ({ trusted: [ca(undefined, namesake), root] }), { root: namesake }),
    'refused',
    'accepted',
  ],
  ['an expired leaf', withLeaf(expired), 'refused'],
  ['a leaf that is not valid yet', withLeaf({ days: [1, 2] }), 'refused'],
  ['an expired intermediate', withMiddle(expired), 'refused'],
  ['an expired root', tiers(undefined, { root: expired }), 'refused'],
  ['an intermediate that is not a CA', withMiddle({ isCa: false }), 'refused'],
  ['an exceeded path length', withMiddle({ pathLength: 0 }), 'refused'],
  ['an unknown critical extension', withLeaf({ hasUnknownCritical: true }), 'refused'],

  ['a trusted issuing CA', tiers((_, __, issuer) => ({ trusted: [issuer], sent: [] })), 'accepted'],
  ['a trusted intermediate', withAnchor({}), 'accepted'],
  [
    'a trusted intermediate, with the root in the chain',
    tiers((...sent) => ({ trusted: [sent[1]], sent })),
    'accepted',
  ],
  ['a sibling of the trusted intermediate', tiers((...sent) => ({ trusted: [ca(sent[0])], sent })), 'refused'],
  ['a trusted intermediate that has expired', withAnchor(expired), 'refused'],
  ['a trusted certificate that is not a CA as issuer', withAnchor({ isCa: false }), 'refused'],
  [
    'a trusted intermediate beside its expired root',
    tiers((...trusted) => ({ trusted }), { root: expired }),
    'accepted',
  ],

  [
    'a revoked leaf',
    tiers((_, __, issuer) => ({ leaf: { serial: 7n }, revoked: ca(issuer, { serial: 7n }) })),
    'revoked',
  ],
  ['a revoked issuing CA', tiers((_, __, revoked) => ({ revoked })), 'revoked'],
  ['a revoked intermediate', tiers((_, revoked) => ({ revoked })), 'revoked'],
  [
    'a revoked intermediate after an expired copy',
    tiers((root, revoked, issuer) => ({ revoked, sent: [issuer, ca(root, { renews: revoked, ...expired }), revoked] })),
    'revoked',
  ],
  [
    'a revoked intermediate that is only in the CA file',
    tiers((...trusted) => ({ trusted, sent: [], revoked: trusted[1] })),
    'revoked',
    'accepted',
  ],
  [
    "an intermediate with the serial number of another CA's revoked leaf",
    tiers((_, { serial }, issuer) => ({ revoked: new Certificate({ serial }, issuer) })),
    'accepted',
    'revoked',
  ],

  ['no extended key usage', withLeaf({ purposes: [] }), 'accepted'],
  ['a leaf for email', withLeaf({ purposes: ['email'] }), 'refused'],
  ['an intermediate for email', withMiddle({ purposes: ['email'] }), 'refused'],
  ['a trusted intermediate for email', withAnchor({ purposes: ['email'] }), 'refused'],
  ['an intermediate that may not sign certificates', withMiddle({ usage: 'signature' }), 'refused'],
  ['only anyExtendedKeyUsage', withLeaf({ purposes: ['any'] }), 'refused', 'accepted'],
  ['a key usage without digitalSignature', withLeaf({ usage: 'certificates' }), 'refused', 'accepted'],

  ['a permitted domain', withMiddle({ permitted: 'etcd' }), 'accepted'],
  ['a permitted network', withMiddle({ permitted: '127.0.0.0/255.0.0.0' }), 'accepted'],
  ['a domain that is not permitted', withMiddle({ permitted: 'example' }), 'refused'],
  ['a network that is not permitted', withMiddle({ permitted: '10.0.0.0/255.0.0.0' }), 'refused'],
  [
    'a common name that looks like a host outside the permitted domain',
    { ...withMiddle({ permitted: 'etcd' }), leaf: { commonNames: ['jane.doe'], names: ['127.0.0.1'] } },
    'refused',
    'accepted',
  ],
  ['an excluded domain', withMiddle({ excluded: 'etcd' }), 'refused'],
  ['a domain that the trusted intermediate does not permit', withAnchor({ permitted: 'example' }), 'refused'],
]

export interface Pair {
  readonly cert: string
  readonly key: string
}

/** Issues a leaf in the hierarchy, and returns its key and its chain. */
export function issued({ issuer, sent = [], leaf }: Hierarchy, changes: Profile = {}, uris: string[] = []): Pair {
  const profile: Profile = {
    commonNames: ['member'],
    purposes: ['server', 'client'],
    usage: 'signature',
    ...leaf,
    ...changes,
  }
  const { names = ['127.0.0.1', 'a.etcd'] } = profile
  const certificate = new Certificate({ ...profile, names: [...names, ...uris] }, issuer)
  return { cert: bundle([certificate, ...sent]), key: certificate.key }
}

export const cases: readonly { name: string; hierarchy: Hierarchy; synod: Verdict; etcd: Verdict }[] = rows.map(
  ([name, hierarchy, synod, etcd = synod]) => ({ name, hierarchy, synod, etcd }),
)

/** For the members' own certificates. As with Vault, their files end with the root, which is not trusted. */
export const ownHierarchy: Hierarchy = tiers((root, middle, issuer) => ({
  trusted: [issuer],
  sent: [issuer, middle, root],
}))

/** Each case has its own hierarchy, so one CA file serves all. */
export const trustedPem: string = bundle([ownHierarchy, ...rows.map((row) => row[1])].flatMap(({ trusted }) => trusted))
export const revokedCertificates: readonly Certificate[] = rows.flatMap(([, { revoked }]) => revoked ?? [])
