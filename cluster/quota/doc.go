// Package quota decides how much clients may use: which quota counts for whom (Table), how much somebody uses (Rate, Bucket), and how long it has to
// wait. It is pure.
//
// It does not decide which quotas there are (cluster/controller), nor what a request uses and what waiting means (transport/kafka).
//
// # Which quota counts
//
// For each key by itself the closest that there is:
//
//	user U and client C            U's clients C share it
//	user U and every client        each client id of U has it
//	user U                         all clients of U share it
//	every user and client C        each user's clients C share it
//	every user and every client    each client id of each user has it
//	every user                     each user has it
//	client C                       all clients C share it, whoever they are
//	every client                   each client id has it
//
// A client that names no client.id is the client "", for which the quotas of every client hold. (Kafka lets it go.)
//
// # How much is used
//
// A Rate is measured as Kafka does: over a Window of samples, the last of which is under way. Who has used more than the quota times the window waits
// until the average would be right. So somebody who was idle may use the quota of ten seconds at once, and then waits longer.
//
// # What is remembered
//
// Client ids are chosen by clients. A Book forgets who was idle for as long as its Window, by which no Rate loses anything, and holds bookMax names at most.
// Mutations keep theirs for an hour.
//
// Source: KIP-13, KIP-55, KIP-124, KIP-257, KIP-546, KIP-599, KIP-612; ClientQuotaManager, Rate, TokenBucket, QuotaUtils.
package quota
