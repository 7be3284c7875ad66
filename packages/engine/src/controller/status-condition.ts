export interface StatusCondition {
  readonly type:
    | 'Ready'
    | 'Reconciling'
    | 'Stalled'
    | 'RolledBack'
    | 'VolumeAsWanted'
    | 'DatabaseReady'
    | 'DatabaseRedundant'
    | 'DatabaseConsistent'
    | 'BackedUp'
    | 'SiteFollowing'
    | 'FullyReplicated'
    | 'SpreadOverNodes'
    | 'ScaledByLoad'
    | 'SchemaContracted';
  readonly status: 'True' | 'False' | 'Unknown';
  readonly reason: string;
  readonly message: string;
}
