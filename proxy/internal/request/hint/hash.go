package hint

// HashCaveat follows a clause which says that DEDUP_ON_MISSING_ID=hash treats identical messages as duplicates.
const HashCaveat = ", also different events that a move or a shovel has left without their routing keys"
